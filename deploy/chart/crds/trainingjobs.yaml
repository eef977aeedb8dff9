# Generated from the schema of job files by go test ./deploy/kube/operator -update
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: trainingjobs.fathom.dev
spec:
  group: fathom.dev
  names:
    kind: TrainingJob
    plural: trainingjobs
    singular: trainingjob
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.conditions[?(@.type=="Accepted")].status
      name: Accepted
      type: string
    - jsonPath: .status.progress
      name: Progress
      type: string
    - jsonPath: .status.score
      name: Score
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.model
      name: Model
      type: string
    - jsonPath: .status.serving.version
      name: Serving
      type: string
    - jsonPath: .status.message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A TrainingJob trains a recommender or click-through-rate model
          with fathom, and publishes it.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: Describes the data, the model and the training.
            properties:
              auto:
                description: Filled in by fathom; do not set it. It lists the settings,
                  by their paths below `spec`, that the job leaves out and that are
                  computed once the workers have counted the training records. The
                  list is empty by the time training starts.
                items:
                  type: string
                type: array
              budget:
                description: Memory budgets for serving and for training. A warm start
                  keeps those of the earlier model, unless it names others or `none`.
                  See memory budgets.
                properties:
                  cost:
                    description: The most that a prediction of the exported model
                      may cost, as a percentage of the full model's estimated CPU
                      time, such as `50%`. Without `serving`, that becomes `auto`.
                    type: string
                  keep_shape:
                    description: Makes warm starts continue in the shape that the
                      search of the earlier model's serving budget has chosen. Without
                      `training`, they also get a training budget for the rows that
                      it has kept. The flag `--keep-shape` sets it.
                    type: boolean
                  serving:
                    description: The largest size of the exported model, such as `200MB`,
                      or the largest size of its tables as a percentage of their size
                      without a budget, such as `5%`. Keys, indexes, first-order weights
                      and counts are included. `auto` asks for the smallest model
                      that is as good as the full one. The flag `--budget` sets it.
                      It turns on `spec.checkpoint.at_end`.
                    type: string
                  training:
                    description: The most memory that one replica of all tables takes
                      on the parameter servers, such as `4GB`, with optimizer state,
                      keys and indexes. When it is used up, the rarest values lose
                      their rows. The flag `--training-budget` sets it.
                    type: string
                type: object
              calibration:
                description: Corrects the predicted probabilities after training.
                  See calibration.
                properties:
                  method:
                    description: '`platt` fits a slope and an offset of the logit
                      on the validation split, and stores them in the model. `none`
                      fits nothing and turns off the warning about a bad calibration.'
                    enum:
                    - platt
                    - none
                    type: string
                  offset:
                    description: Filled in by fathom. The number that is then added
                      to the logit.
                    maximum: 1000
                    minimum: -1000
                    type: number
                  slope:
                    description: Filled in by fathom. The factor that the logit is
                      multiplied by. A warm start inherits it from the earlier model.
                    maximum: 4
                    minimum: 0
                    type: number
                type: object
              checkpoint:
                description: Where and when checkpoints are written. These settings
                  do not affect the trained model.
                properties:
                  at_end:
                    description: Keeps a checkpoint of the final model, so that a
                      later job can warm-start from it with the optimizer state intact.
                    type: boolean
                  dir:
                    description: 'Where checkpoints are stored: a directory that all
                      processes reach by the same path, or the URL of an object store,
                      such as `s3://BUCKET/PREFIX?region=R`. A relative path is relative
                      to the job file.'
                    type: string
                  every_minutes:
                    description: Writes a checkpoint when the last one is this many
                      minutes old; 0 turns this off. In `async` mode the checkpoint
                      is written at the next validation.
                    maximum: 1048576
                    minimum: 0
                    type: number
                  every_steps:
                    description: Writes a checkpoint at this interval of steps; 0
                      turns this off. In `async` mode the checkpoint is written at
                      the next validation.
                    maximum: 1099511627776
                    minimum: 0
                    type: integer
                  keep:
                    description: The number of recent checkpoints to keep. Older ones
                      are deleted.
                    maximum: 1000
                    minimum: 1
                    type: integer
                type: object
              cluster:
                description: The size of the cluster. These settings do not affect
                  the trained model.
                properties:
                  outage_minutes:
                    description: How many minutes the job waits for an object store
                      or a volume before it fails.
                    maximum: 1048576
                    minimum: 0
                    type: number
                  ps:
                    description: The number of parameter servers. If the job sets
                      neither `ps` nor `replicas`, `fathom run` starts only one, because
                      replicas on a single disk add no safety.
                    maximum: 1024
                    minimum: 1
                    type: integer
                  replicas:
                    description: 'The number of copies of each shard, kept on different
                      servers: 1, 3 or 5. With 3, training survives the loss of any
                      one server.'
                    maximum: 5
                    minimum: 1
                    type: integer
                  shards:
                    description: The number of partitions of the parameters. Each
                      shard is replicated as one Raft group. It does not affect the
                      model, and `fathom reshard` changes it while the job runs.
                    maximum: 1024
                    minimum: 1
                    type: integer
                  workers:
                    description: The number of worker processes, which read the data
                      and compute gradients. If it is left out, `fathom run` starts
                      only one.
                    maximum: 1024
                    minimum: 1
                    type: integer
                type: object
              data:
                description: Where the records are and how to read them. See data.
                properties:
                  cache_bytes:
                    description: The memory limit of each worker's cache of decoded
                      and indexed records, in bytes. For an event log, the default
                      is 64 MiB.
                    maximum: 1125899906842624
                    minimum: 1048576
                    type: integer
                  catalog:
                    description: The files with one record for each item that can
                      be recommended. A retrieval task ranks them all when it is evaluated.
                    items:
                      type: string
                    type: array
                  date_order:
                    description: Whether the day or the month comes first in dates
                      such as `04/08/2026`.
                    enum:
                    - dmy
                    - mdy
                    type: string
                  decimal:
                    description: The decimal separator of numbers in CSV and TSV files.
                      With a comma, `1.234,5` is read as 1234.5.
                    enum:
                    - .
                    - ','
                    type: string
                  delimiter:
                    description: The single-byte character that separates the columns
                      of CSV and TSV files.
                    type: string
                  dense:
                    description: Numbers and vectors that go into the network without
                      an embedding. See dense inputs.
                    items:
                      description: One dense input.
                      properties:
                        column:
                          description: The column that it reads.
                          type: string
                        deviation:
                          description: Filled in like the mean.
                          type: number
                        mean:
                          description: Filled in by fathom from the training split,
                            and kept when training continues.
                          type: number
                        name:
                          description: The name by which blocks refer to it.
                          type: string
                        size:
                          description: The length of the column's vectors, or 1 for
                            a column of numbers.
                          maximum: 8192
                          minimum: 1
                          type: integer
                        trained:
                          description: Filled in by fathom. Describes the input's
                            first number in training, so that later records can be
                            checked.
                          properties:
                            deviation:
                              description: Its standard deviation.
                              type: number
                            mean:
                              description: Its mean.
                              type: number
                            missing:
                              description: The share of the records without it.
                              type: number
                          type: object
                        transform:
                          description: '`standard` subtracts the mean and divides
                            by the standard deviation. `log` does that after taking
                            sign(x) ln(1 + abs(x)).'
                          enum:
                          - none
                          - standard
                          - log
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                  encoding:
                    description: The character encoding of text files, by its WHATWG
                      name, such as `windows-1252`, `shift_jis` or `utf-16le`.
                    type: string
                  events:
                    description: Says that the training files are an event log, from
                      which the workers build the records of a retrieval task.
                    properties:
                      action:
                        description: The column with the kind of event, such as view
                          or purchase. Histories have it as `hist_action`.
                        type: string
                      actions:
                        description: 'What each action means, such as `{purchase:
                          5, view: 1, impression: 0, dislike: never}`. A number is
                          its weight, and `never` hides the item from that user.'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      blend:
                        description: The fitted weights of the final order. fathom
                          fills them in.
                        items:
                          type: number
                        type: array
                      count_once:
                        description: Whether an item reaches its `min_count` only
                          by its own events. Otherwise it also counts in every history
                          that has it, so that one event is usually enough.
                        type: boolean
                      digest:
                        description: Identifies the records that were built. fathom
                          fills it in.
                        type: string
                      final_epochs:
                        description: How many epochs the model trains on the newest
                          events.
                        maximum: 100
                        minimum: 1
                        type: integer
                      forget:
                        description: Files with the user column of the log. The events
                          of these users are dropped, also those that an earlier model
                          has stored, and in all later warm starts.
                        items:
                          type: string
                        type: array
                      histories:
                        description: Whether the artifact has the users' histories,
                          which are personal data.
                        type: boolean
                      holdout:
                        description: The share of the newest events, on which the
                          model is measured before it trains on them. In a warm start,
                          these are all new events.
                        maximum: 0.5
                        minimum: 0.0001
                        type: number
                      interval_seconds:
                        description: How long a follower waits after the start of
                          one update before it takes new files.
                        maximum: 10000000
                        minimum: 0
                        type: integer
                      item:
                        description: The column with the id of the item.
                        type: string
                      time:
                        description: 'The column with the time: timestamps, dates,
                          or numbers that grow with time.'
                        type: string
                      trained:
                        description: Which files of servers the model has, so that
                          a server need not read them. A follower fills it in.
                        properties:
                          follower:
                            description: Identifies the follower in the names of the
                              files that it has merged.
                            type: string
                          model:
                            description: The number of the model.
                            minimum: 0
                            type: integer
                          sums:
                            description: A checksum of the files' names for each period
                              of five minutes.
                            items:
                              type: string
                            type: array
                          until:
                            description: When the newest of these files was written,
                              in milliseconds since 1970.
                            maximum: 1000000000000000
                            minimum: 0
                            type: integer
                        type: object
                      unlearned:
                        description: Files whose events a warm start adds to the histories
                          and counts, without training on them. A follower fills it
                          in after a rollback.
                        items:
                          type: string
                        type: array
                      user:
                        description: The column with the id of the user.
                        type: string
                    type: object
                  feedback_until:
                    description: When the newest file of feedback was written that
                      the model has trained on, in milliseconds since 1970. Servers
                      read only later files. A follower fills it in.
                    maximum: 1000000000000000
                    minimum: 0
                    type: integer
                  fields:
                    description: The input features of the model.
                    items:
                      description: A field is one input feature. It reads one column,
                        or combines other fields, and looks up its values in an embedding
                        table.
                      properties:
                        bins:
                          description: The maximum number of bins of a `quantile`
                            field. In a field with `cross`, the bins of each `quantile`
                            member are merged into at most this many.
                          maximum: 1024
                          minimum: 0
                          type: integer
                        clock:
                          description: Marks the quantile field that has the time
                            of a record. Statistics then count only the past. With
                            `unused`, the model does not read it.
                          type: boolean
                        column:
                          description: The column to read, or a path such as `device.os`
                            to a field inside a struct. For libffm it is the field
                            number. For libsvm it is a feature index, a range of indices
                            `lo-hi`, or `*` for all.
                          type: string
                        common_words:
                          description: 'With `pooling: tfidf`, the most frequent words
                            in descending order, separated by spaces. `fathom init`
                            lists them.'
                          type: string
                        cross:
                          description: The names of 2 to 4 other fields. Each combination
                            of their values is one value of this cross, which reads
                            no column. With `statistic`, one name is enough.
                          items:
                            type: string
                          type: array
                        deviation:
                          description: What the values of a `standard` field are divided
                            by. Filled in by fathom, and kept when training continues.
                          type: number
                        edge_weight:
                          description: What the embeddings of a number's two edges
                            are multiplied by, in a `quantile` field. With a lower
                            weight, the weight decay smooths the curve more. A warm
                            start keeps that of the earlier model.
                          maximum: 10
                          minimum: 0
                          type: number
                        edges:
                          description: The edges of the bins of a `quantile` field,
                            in ascending order. Filled in by fathom, and kept when
                            training continues. If you set them, `bins` has no effect.
                          items:
                            type: number
                          type: array
                        expire_steps:
                          description: Overrides `spec.embedding.expire_steps` for
                            this field.
                          maximum: 1073741824
                          minimum: 0
                          type: integer
                        fold_span:
                          description: For a `clock`, the length of a day in its unit,
                            such as 86400. In updates and the final stage, a record's
                            statistics then leave out its own day.
                          maximum: 1125899906842624
                          minimum: 0
                          type: integer
                        forms:
                          description: How the field's times, decimals or booleans
                            were written when the model was first trained, so that
                            other spellings can be converted. Filled in by fathom
                            at a warm start. `text` turns the conversion off, and
                            `list` reads a text such as `['a', 'b']` as a list.
                          type: string
                        keep_values:
                          description: Which end of a list survives truncation to
                            `max_values`. Use `last` for histories that are written
                            oldest first.
                          enum:
                          - first
                          - last
                          type: string
                        key:
                          description: 'Reads one number of a map or a vector: the
                            name of an entry, a libsvm index, or a position from 0.'
                          type: string
                        max_values:
                          description: The maximum number of values of this field
                            in one record. Longer lists are truncated.
                          maximum: 65535
                          minimum: 0
                          type: integer
                        mean:
                          description: What is subtracted from the values of a `standard`
                            field. Filled in by fathom together with `deviation`.
                          type: number
                        min_count:
                          description: Overrides `spec.embedding.min_count` for this
                            field. With 1, every value gets a row immediately.
                          maximum: 1073741824
                          minimum: 0
                          type: integer
                        name:
                          description: The name of the field. It is hashed together
                            with each value to find the value's row, so equal values
                            of different fields have different rows.
                          type: string
                        padding:
                          description: The value with which the lists of a sequence
                            are filled up, such as `"0"`. Set it on the sequence's
                            first field. Events with this value are dropped.
                          type: string
                        pair:
                          description: With `key` or `weights`, the names of the key
                            and of the number in a list of structs, such as `[tag_id,
                            score]`.
                          items:
                            type: string
                          type: array
                        part:
                          description: Reads the column as a timestamp and uses one
                            part of it, in UTC, as a category.
                          enum:
                          - year
                          - quarter
                          - month
                          - week
                          - day
                          - yearday
                          - weekday
                          - date
                          - hour
                          - minute
                          - second
                          type: string
                        pooling:
                          description: How the embeddings of a multi-valued field
                            are combined into one. `tfidf` is for text.
                          enum:
                          - mean
                          - sum
                          - tfidf
                          type: string
                        scoring_value:
                          description: The value that the field has whenever the model
                            scores, such as the first position. Training reads the
                            column, and records to be scored need not have it.
                          type: string
                        separator:
                          description: Makes a categorical field multi-valued by splitting
                            its text at this string.
                          type: string
                        sequence:
                          description: Makes the field an ordered list of events,
                            oldest first. Fields with the same sequence lie side by
                            side. See histories.
                          type: string
                        share:
                          description: The name of another field whose embeddings
                            this field uses, for example to let a click history share
                            those of the item id.
                          type: string
                        size:
                          description: With `key`, the length of the column's vectors.
                          maximum: 8192
                          minimum: 0
                          type: integer
                        statistic:
                          description: |-
                            Replaces each value by a statistic of the training split.
                            `count`: how often the value occurs.
                            `target`: its smoothed rate of positives.
                          enum:
                          - count
                          - target
                          type: string
                        time_format:
                          description: How the digits of a number such as 20260408
                            make up the time of a field with `part` or `until`.
                          enum:
                          - yyyymmdd
                          - yyyymmddhh
                          - yyyymmddhhmm
                          - yyyymmddhhmmss
                          - yymmdd
                          - yymmddhh
                          type: string
                        transform:
                          description: |-
                            How a numeric field is encoded.
                            `none`: the field has one embedding, which is multiplied by the value x.
                            `log`: the embedding is multiplied by sign(x) ln(1 + |x|).
                            `bucket`: x becomes a category, floor(ln(x)^2) if x > 2 and floor(x) otherwise.
                            `quantile`: the embedding is interpolated between those of the two nearest `edges`, and a trend over all bins is added.
                            `standard`: the embedding is multiplied by (x - `mean`) / `deviation`.
                          enum:
                          - none
                          - log
                          - bucket
                          - quantile
                          - standard
                          type: string
                        transform_by_default:
                          description: Filled in by fathom. It says that the job has
                            left `transform` out, so that a warm start keeps the earlier
                            model's.
                          type: boolean
                        type:
                          description: Whether the column holds categories such as
                            ids, numbers, or text.
                          enum:
                          - categorical
                          - numeric
                          - text
                          type: string
                        until:
                          description: 'A second column of times. The number of this
                            numeric field is then an age: the seconds from its own
                            column to that one.'
                          type: string
                        unused:
                          description: Keeps the field out of the model, while crosses
                            and the identity of a record can still use it. A search
                            sets it.
                          type: boolean
                        value_weight:
                          description: Multiplies each value of a list or a text.
                            Half the weight gives its first-order weights four times
                            the L2 penalty. `fathom init` chooses it.
                          maximum: 1000
                          minimum: 0
                          type: number
                        vectors:
                          description: Initializes the field with pretrained embeddings.
                            Their length becomes the embedding dimension of the field.
                          properties:
                            digest:
                              description: A checksum of the ids and vectors that
                                does not depend on the file format. Filled in by fathom
                                when it reads the file. If you set it, a file with
                                other contents is refused.
                              type: string
                            file:
                              description: A Parquet, Arrow, CSV or TSV file with
                                one id and one vector per record, relative to `spec.data.root`
                                or as a URL. `fathom embed` writes such files.
                              type: string
                            frozen:
                              description: Keeps the vectors of the file fixed during
                                training. Linear weights, and the embeddings of ids
                                that are not in the file, are still trained.
                              type: boolean
                            id:
                              description: The column that holds the ids.
                              type: string
                            vector:
                              description: The column that holds each vector as a
                                list of numbers or as a text such as `[0.5, -1]`,
                                or the common prefix of numbered columns, such as
                                `v` for `v0`, `v1`, `v2`.
                              type: string
                            width:
                              description: The length of the vectors. Filled in by
                                fathom when it reads the file.
                              maximum: 1024
                              minimum: 0
                              type: integer
                          required:
                          - file
                          type: object
                        weights:
                          description: Reads values with weights, also from a text
                            such as `a:0.7,b:0.3`. `plain` takes a weight x as it
                            is, and `log` as sign(x) ln(1 + |x|).
                          enum:
                          - plain
                          - log
                          type: string
                        without_keys:
                          description: With `weights`, the entries that are left out
                            because other fields read them.
                          items:
                            type: string
                          type: array
                      required:
                      - name
                      type: object
                    type: array
                  format:
                    description: The file format. `synthetic` generates records instead
                      of reading files.
                    enum:
                    - csv
                    - tsv
                    - jsonl
                    - libsvm
                    - libffm
                    - parquet
                    - arrow
                    - synthetic
                    type: string
                  group:
                    description: The column of the groups within which records are
                      ranked, such as the request or the user. For libsvm and libffm
                      it is `qid`.
                    type: string
                  header:
                    description: Whether CSV and TSV files start with a line of column
                      names. Without a header, the columns are named "0", "1" and
                      so on.
                    type: boolean
                  holdout:
                    description: Takes the validation and test splits out of the training
                      files, either at random or by the value of a column.
                    properties:
                      column:
                        description: A column, such as a timestamp, by which the records
                          are split instead of at random. Use it with `valid_from`
                          and `test_from`.
                        type: string
                      group:
                        description: A column, such as a user id, whose values are
                          drawn instead of single records. All records of a group
                          are then in one split, and the scores are those of new groups.
                        type: string
                      newest:
                        description: Validates on about this share of the records,
                          those with the largest values of `column`. Unlike a date,
                          it also fits later files. fathom fills in `valid_from` from
                          a sample.
                        maximum: 0.9
                        minimum: 0
                        type: number
                      test:
                        description: The fraction of records that is drawn at random
                          for the test split.
                        maximum: 0.9
                        minimum: 0
                        type: number
                      test_from:
                        description: The value of `column` at which the test split
                          begins.
                        type: string
                      updates:
                        description: The fraction of records that a warm start draws
                          at random for validation, in place of the other fractions
                          and bounds. It lets one job file serve the first training
                          and all updates.
                        maximum: 0.9
                        minimum: 0
                        type: number
                      valid:
                        description: The fraction of records that is drawn at random
                          for the validation split.
                        maximum: 0.9
                        minimum: 0
                        type: number
                      valid_from:
                        description: The value of `column` at which the validation
                          split begins. Numbers are compared numerically and everything
                          else as text, so write dates with the year first.
                        type: string
                    type: object
                  identity:
                    description: What tells a record from all others. It decides the
                      record's split in a random holdout and its fold in target statistics.
                      A warm start inherits it.
                    properties:
                      by:
                        description: '`content` hashes these columns, so that equal
                          records stay together. `neighbors` also hashes the 15 records
                          before, for logs in which equal records are natural. `position`
                          uses the place in the files.'
                        enum:
                        - content
                        - neighbors
                        - position
                        type: string
                      chosen:
                        description: What fathom has chosen for `by`. It is filled
                          in; leave it out.
                        enum:
                        - content
                        - neighbors
                        - position
                        type: string
                      columns:
                        description: The columns that identify a record, such as an
                          event id. They need not be features.
                        items:
                          type: string
                        type: array
                    type: object
                  label:
                    description: The column that holds the binary label in csv, tsv,
                      jsonl, parquet and arrow files. In libsvm and libffm files,
                      the label is the first item of each line.
                    type: string
                  label_delay:
                    description: Leaves the newest records out of all splits, because
                      their labels are not complete yet. Updates train on them later.
                      See late labels.
                    properties:
                      column:
                        description: The column with the time of a record, as a date
                          or a Unix time.
                        type: string
                      days:
                        description: How many days after its record a label may still
                          change.
                        maximum: 3650
                        minimum: 0
                        type: number
                      tasks:
                        description: The tasks whose labels are late. The others train
                          on the newest records at once.
                        items:
                          type: string
                        type: array
                      window:
                        description: The records that this job takes. fathom fills
                          it in. An update also uses it, with 0 days, for files that
                          repeat learned records.
                        properties:
                          earlier:
                            description: The files of earlier jobs that are read again.
                            items:
                              type: string
                            type: array
                          from:
                            description: The Unix time up to which earlier jobs have
                              trained.
                            maximum: 1099511627776
                            minimum: 0
                            type: integer
                          late:
                            description: The new files that are older than `from`,
                              and are taken whole.
                            items:
                              type: string
                            type: array
                          of:
                            description: The hash of the model that this update continues.
                            type: string
                          prompt:
                            description: The tasks whose labels do not wait.
                            items:
                              type: string
                            type: array
                          prompt_from:
                            description: The Unix time up to which earlier jobs have
                              trained these tasks.
                            maximum: 1099511627776
                            minimum: 0
                            type: integer
                          prompt_until:
                            description: The Unix time up to which this job trains
                              them.
                            maximum: 1099511627776
                            minimum: 0
                            type: integer
                          repeating:
                            description: The new files that repeat records on which
                              these tasks have trained.
                            items:
                              type: string
                            type: array
                          until:
                            description: The Unix time from which on records wait.
                            maximum: 1099511627776
                            minimum: 0
                            type: integer
                          waiting:
                            description: The files with records that wait.
                            items:
                              type: string
                            type: array
                        type: object
                    type: object
                  label_shift:
                    description: A lasting change of the first task's mean label.
                      A follower fills it in for its retrainings. Earlier positives
                      are weighted, and earlier amounts are scaled, to the new mean.
                    properties:
                      after:
                        description: The mean label of the newest periods.
                        minimum: 0
                        type: number
                      before:
                        description: The mean label before it.
                        minimum: 0
                        type: number
                      column:
                        description: The column with the time of a record.
                        type: string
                      time:
                        description: The Unix time of the change.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                    type: object
                  learned:
                    description: Checksums by which fathom recognizes the records
                      that a model has learned. fathom fills them in.
                    items:
                      type: string
                    type: array
                  logged:
                    description: The columns that a shrunk model no longer reads,
                      and that the log of its requests keeps. fathom fills them in.
                    items:
                      description: One column.
                      properties:
                        name:
                          description: Its name.
                          type: string
                        separator:
                          description: The separator of its values.
                          type: string
                      type: object
                    type: array
                  max_bad_records:
                    description: The number of malformed records that may be skipped
                      before the job fails.
                    maximum: 1099511627776
                    minimum: 0
                    type: integer
                  missing:
                    description: The strings that mean a missing value. The empty
                      string always does; write `[""]` to make it the only one.
                    items:
                      type: string
                    type: array
                  missing_is_negative:
                    description: The columns of binary labels in which a missing value
                      is a negative, as after a left join of impressions with clicks.
                    items:
                      type: string
                    type: array
                  negative_rate:
                    description: 'Negative downsampling: the fraction of negative
                      training records to keep. The odds of every prediction are multiplied
                      by this rate, so that predictions stay calibrated for the full
                      data.'
                    maximum: 1
                    minimum: 0
                    type: number
                  order:
                    description: With `time`, the training files are trained on one
                      after another, in the order in which `train` lists them. Records
                      are shuffled only within a file, and each file is evaluated
                      before it is trained on (progressive validation). See training
                      in time order.
                    enum:
                    - time
                    type: string
                  positive_label:
                    description: The label value that counts as positive, such as
                      `yes`, or a condition on a number, such as `>= 4`. `<30` is
                      a condition if the labels are numbers and a text otherwise;
                      `= <30` is always the text. Every other value counts as negative.
                    type: string
                  quotes:
                    description: |-
                      How quoted values in CSV and TSV files are parsed.
                      `double`: a quote inside a quoted value is written twice.
                      `backslash`: it is preceded by a backslash, as Spark writes it.
                      `none`: quotes are ordinary characters.
                      `auto`: `double` for a TSV file that is quoted as pandas and DuckDB write it, and otherwise `none`.
                    enum:
                    - double
                    - backslash
                    - none
                    - auto
                    type: string
                  root:
                    description: The directory or URL (`s3://`, `gs://`, `azblob://`,
                      `file://`) that file names are relative to. A relative root
                      is resolved against the job file, or against the current directory
                      if it is given with `--set`.
                    type: string
                  rules:
                    description: The version of the rules for parsing values. Artifacts
                      and checkpoints record their version, so an old model keeps
                      reading values the way it was trained.
                    maximum: 4
                    minimum: 0
                    type: integer
                  seen:
                    description: The held-out splits that have such records or none
                      at all, and are therefore not scored. fathom fills them in.
                    items:
                      type: string
                    type: array
                  shuffle_run_rows:
                    description: Shuffles runs of so many consecutive records instead
                      of single ones, so that groups stay together. It should be several
                      times the size of a group.
                    maximum: 65536
                    minimum: 0
                    type: integer
                  shuffle_version:
                    description: The version of the sample order. With `1` every worker
                      reads all data, and with `2` only its share. They differ only
                      for more training records than `shuffle_window_rows`. A checkpoint
                      continues with the version that it began with.
                    maximum: 2
                    minimum: 0
                    type: integer
                  shuffle_window_rows:
                    description: The size of the shuffle buffer, in records. For an
                      event log, the default is 131,072.
                    maximum: 1073741824
                    minimum: 1
                    type: integer
                  side_tables:
                    description: Tables that are joined to the records, such as the
                      users and the items. Fields read their columns like those of
                      the records.
                    items:
                      description: One side table.
                      properties:
                        column:
                          description: The records' column with the keys. It may come
                            from an earlier side table.
                          type: string
                        digest:
                          description: The checksum of the rows and columns that the
                            model was trained with. It is filled in; leave it out.
                          type: string
                        files:
                          description: The files, globs, folders or URLs of the table,
                            in any format with named columns.
                          items:
                            type: string
                          type: array
                        key:
                          description: The table's column with the keys. No key may
                            be there twice.
                          type: string
                        rename:
                          description: 'Other names for columns of the table, such
                            as `{country: item_country}`.'
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                      required:
                      - key
                      type: object
                    type: array
                  synthetic:
                    description: Settings of the `synthetic` format, which generates
                      records that resemble the Criteo data set. Labels are drawn
                      from a hidden teacher model.
                    properties:
                      categorical:
                        description: The number of categorical fields.
                        maximum: 1000
                        minimum: 0
                        type: integer
                      day:
                        description: The day to generate, for simulating drift. From
                          one day to the next, a tenth of the ids is replaced and
                          the teacher model changes slightly.
                        maximum: 100
                        minimum: 0
                        type: integer
                      long_tail:
                        description: Gives every categorical field the whole vocabulary,
                          and lets all ids bear on the label. Without it, only the
                          200 most frequent ids of a field do.
                        type: boolean
                      numeric:
                        description: The number of numeric fields.
                        maximum: 1000
                        minimum: 0
                        type: integer
                      seed:
                        description: The random seed of the generator.
                        minimum: 0
                        type: integer
                      teacher_dim:
                        description: The largest embedding dimension of the teacher
                          model.
                        maximum: 64
                        minimum: 1
                        type: integer
                      test_rows:
                        description: The number of test records.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      train_rows:
                        description: The number of training records.
                        maximum: 1099511627776
                        minimum: 1
                        type: integer
                      valid_rows:
                        description: The number of validation records.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      vocabulary:
                        description: The number of distinct ids in the largest field.
                          Above 16,777,216 it needs `long_tail`.
                        maximum: 2147483648
                        minimum: 4
                        type: integer
                      zipf:
                        description: The exponent of the Zipf distribution that ids
                          are drawn from.
                        maximum: 3
                        minimum: 0.1
                        type: number
                    required:
                    - train_rows
                    type: object
                  tasks:
                    description: What the model predicts, if that is not one binary
                      label. See tasks.
                    items:
                      description: One task.
                      properties:
                        classes:
                          description: The labels of a `multiclass` task, in the order
                            of its predictions. A record with any other label is a
                            bad record.
                          items:
                            type: string
                          type: array
                        column:
                          description: The column of its labels. A record without
                            a label is skipped for this task. A `retrieval` task uses
                            only the records whose label is 1.
                          type: string
                        deviation:
                          description: Their standard deviation. Filled in like the
                            mean.
                          type: number
                        given:
                          description: An earlier task without which this one cannot
                            happen, as a click is for a purchase (`binary`). The two
                            are trained as in ESMM.
                          type: string
                        item:
                          description: The fields and dense inputs that describe the
                            item, its id first (`retrieval`). All others describe
                            the user.
                          items:
                            type: string
                          type: array
                        k:
                          description: The k of recall@k and NDCG@k (`retrieval`).
                          maximum: 100000
                          minimum: 0
                          type: integer
                        loss:
                          description: The loss of a `regression`. `poisson` suits
                            counts, and `tweedie` amounts with many zeros, such as
                            revenue or watch time. Both need labels of at least 0.
                          enum:
                          - squared
                          - poisson
                          - tweedie
                          type: string
                        mean:
                          description: The mean of the training labels. Filled in
                            by fathom, and kept when training continues.
                          type: number
                        name:
                          description: 'The name of its predictions and metrics: up
                            to 64 letters, digits, `_` and `-`.'
                          type: string
                        offset:
                          description: The offset of the task's calibration. Filled
                            in by fathom.
                          type: number
                        positive_label:
                          description: The label that means 1, or a condition such
                            as `>= 4` (`binary`).
                          type: string
                        power:
                          description: The variance power of the loss `tweedie`, above
                            1 and below 2.
                          type: number
                        repeats:
                          description: Allows recommending the items of the user's
                            history (`retrieval`).
                          type: boolean
                        shares:
                          description: The share of each class in the training labels,
                            which an untrained model predicts. Filled in like the
                            mean.
                          items:
                            type: number
                          type: array
                        slope:
                          description: The factor of the task's calibration. Filled
                            in by fathom.
                          type: number
                        temperature:
                          description: What the cosine similarities are divided by
                            in the softmax (`retrieval`).
                          maximum: 100
                          minimum: 0
                          type: number
                        type:
                          description: Whether a label is 0 or 1, a number, or one
                            of several classes, or whether the model finds a user's
                            items (retrieval).
                          enum:
                          - binary
                          - regression
                          - multiclass
                          - retrieval
                          type: string
                        uncorrected:
                          description: Turns off the correction for the popularity
                            of in-batch negatives (`retrieval`).
                          type: boolean
                        weight:
                          description: The factor of its loss in training, and its
                            weight in the means of the metrics.
                          maximum: 1000000
                          minimum: 1e-06
                          type: number
                      required:
                      - name
                      type: object
                    type: array
                  test:
                    description: The files or globs of the test split.
                    items:
                      type: string
                    type: array
                  train:
                    description: The files, globs, folders or URLs of the training
                      split, or a Delta Lake or Iceberg table. The matches of a glob
                      are read in order of their names. Leave it out for the `synthetic`
                      format.
                    items:
                      type: string
                    type: array
                  valid:
                    description: The files or globs of the validation split.
                    items:
                      type: string
                    type: array
                  weight:
                    description: A column of sample weights, which apply to training,
                      calibration and all metrics. Only their ratios matter. Supported
                      for csv, tsv, jsonl, parquet, arrow and synthetic data.
                    type: string
                  width:
                    description: The number of columns in training files without a
                      header. It tells whether a file to score lacks the label.
                    maximum: 1099511627776
                    minimum: 0
                    type: integer
                type: object
              defaults:
                description: '`none` turns off the rules for omitted settings, so
                  that the job trains exactly as it is written. `2` names these rules,
                  and can be left out.'
                x-kubernetes-int-or-string: true
              embedding:
                description: How the values of a field map to rows of embedding tables.
                  By default, every distinct value has its own row. See embeddings.
                properties:
                  buckets:
                    description: The number of rows per field (`hash`), of quotient
                      rows per field (`qr`), or of rows per shared table (`unified`).
                    maximum: 1099511627776
                    minimum: 0
                    type: integer
                  chunk_width:
                    description: The length of one chunk, which is one row of a shared
                      table (`unified`).
                    maximum: 1024
                    minimum: 0
                    type: integer
                  combine:
                    description: 'How `qr` combines its two embeddings: by element-wise
                      product (`mult`), sum (`add`) or concatenation (`concat`). With
                      `mult`, each factor is initialized with the square root of `embedding_init.scale`.'
                    enum:
                    - mult
                    - add
                    - concat
                    type: string
                  count_first:
                    description: Lets the workers decide `min_count` before the first
                      step. It has no effect on a warm start, on shared tables, on
                      histories, and where rows can leave.
                    type: boolean
                  exact_counts:
                    description: Counts the values that wait for a row exactly, with
                      about 29 bytes each, also where there are so many that a sketch
                      would be used.
                    type: boolean
                  expire_steps:
                    description: Evicts a row once its value has not occurred for
                      this many steps; the eviction can be late by up to an eighth
                      of that number. The age of a row carries over into a warm start
                      from a checkpoint. 0 keeps rows forever.
                    maximum: 1073741824
                    minimum: 0
                    type: integer
                  fields:
                    description: Overrides of these settings for individual fields.
                    items:
                      description: The embedding settings of one field.
                      properties:
                        buckets:
                          description: Overrides `spec.embedding.buckets`.
                          maximum: 1099511627776
                          minimum: 0
                          type: integer
                        chunks:
                          description: The number of chunks that make up the field's
                            embedding (`unified`).
                          maximum: 1024
                          minimum: 0
                          type: integer
                        combine:
                          description: Overrides `spec.embedding.combine`.
                          enum:
                          - mult
                          - add
                          - concat
                          type: string
                        dims:
                          description: 'Which dimensions of the embedding the field
                            stores: `width` zero-based positions in ascending order
                            (`rows`). Set by a search that selects individual dimensions.'
                          items:
                            type: integer
                          type: array
                        head:
                          description: 'Overrides `spec.embedding.head`. Requires
                            `tables: per_field`.'
                          properties:
                            min_count:
                              description: The number of occurrences in training at
                                which a value gets its second row.
                              maximum: 1073741824
                              minimum: 0
                              type: integer
                            precision:
                              description: The number format of the second rows.
                              enum:
                              - f32
                              - f16
                              - f8
                              - int8
                              - int4
                              - int3
                              - int2
                              - int1
                              type: string
                            width:
                              description: The embedding dimension of the second rows.
                              maximum: 1024
                              minimum: 0
                              type: integer
                          type: object
                        method:
                          description: Overrides `spec.embedding.method`. The additional
                            choice `none` removes the field's embedding and leaves
                            only its linear weights, in models that have them.
                          enum:
                          - rows
                          - hash
                          - qr
                          - unified
                          - none
                          type: string
                        name:
                          description: The name of the field. It must have its own
                            embeddings, that is, no `share`.
                          type: string
                        oov:
                          description: Gives the field an out-of-vocabulary row, which
                            is used for values whose embedding is all zero (`rows`
                            with `own_linear`). Set by a search with `oov`, for the
                            values whose rows it pruned.
                          type: boolean
                        own_linear:
                          description: 'Stores the field''s linear weights in a separate
                            table with one row per value (`rows` and `hash`, with
                            `tables: per_field`). Set by a search that prunes rows.'
                          type: boolean
                        precision:
                          description: 'Overrides `spec.embedding.precision`. Requires
                            `tables: per_field`.'
                          enum:
                          - f32
                          - f16
                          - f8
                          - int8
                          - int4
                          - int3
                          - int2
                          - int1
                          type: string
                        remainders:
                          description: Overrides `spec.embedding.remainders`.
                          maximum: 1099511627776
                          minimum: 0
                          type: integer
                        scales:
                          description: The shared quantization scales for the field's
                            own `precision`, as in `spec.embedding.scales`.
                          items:
                            type: number
                          type: array
                        width:
                          description: Overrides `spec.embedding.width`.
                          maximum: 1024
                          minimum: 0
                          type: integer
                      required:
                      - name
                      type: object
                    type: array
                  head:
                    description: Gives frequent values a second row, which is added
                      to their first. The first rows, which rare values rely on, can
                      then be narrow, coarsely quantized, hashed or absent.
                    properties:
                      min_count:
                        description: The number of occurrences in training at which
                          a value gets its second row.
                        maximum: 1073741824
                        minimum: 0
                        type: integer
                      precision:
                        description: The number format of the second rows.
                        enum:
                        - f32
                        - f16
                        - f8
                        - int8
                        - int4
                        - int3
                        - int2
                        - int1
                        type: string
                      width:
                        description: The embedding dimension of the second rows.
                        maximum: 1024
                        minimum: 0
                        type: integer
                    type: object
                  method:
                    description: |-
                      How a value finds its embedding.
                      `rows`: one row per distinct value.
                      `hash`: the hashing trick, with a fixed number of rows per field.
                      `qr`: quotient-remainder embeddings, which combine two rows that are chosen by the quotient and the remainder of the value's hash.
                      `unified`: concatenated chunks from tables that all fields share (feature multiplexing).
                    enum:
                    - rows
                    - hash
                    - qr
                    - unified
                    type: string
                  min_count:
                    description: 'Frequency filter: the number of occurrences in the
                      training records at which a value gets its own row. Each record
                      counts once, however many epochs there are. Until then it uses
                      the field''s out-of-vocabulary row, which is trained on all
                      such values. It applies to fields with one row per value.'
                    maximum: 1073741824
                    minimum: 0
                    type: integer
                  precision:
                    description: 'Quantization-aware training: the number format of
                      the embedding weights in the forward pass and in the artifact.
                      `f16` halves their size and `f8` (E5M2) quarters it. `int8`
                      to `int1` take that many bits per weight, plus one byte per
                      row for its scale. Linear weights stay in float32, as does the
                      copy that the parameter servers update. See quantization.'
                    enum:
                    - f32
                    - f16
                    - f8
                    - int8
                    - int4
                    - int3
                    - int2
                    - int1
                    type: string
                  remainders:
                    description: The number of remainder rows per field (`qr`).
                    maximum: 1099511627776
                    minimum: 0
                    type: integer
                  scales:
                    description: 'Quantization scales that all rows share (`int8`
                      to `int2`): one for the table, or one per dimension. Set by
                      `fathom export`. Training works better with the default, one
                      scale per row.'
                    items:
                      type: number
                    type: array
                  selector:
                    description: Experimental, and set by a search with the strategy
                      `ihas`. A small network assigns each record to a cluster, and
                      the record uses only the embedding dimensions of that cluster.
                    properties:
                      clusters:
                        description: The number of clusters.
                        maximum: 64
                        minimum: 0
                        type: integer
                      hidden:
                        description: The size of the hidden layer of the selector
                          network.
                        maximum: 4096
                        minimum: 0
                        type: integer
                    required:
                    - clusters
                    - hidden
                    type: object
                  shared_tables:
                    description: The number of shared tables (`unified`).
                    maximum: 512
                    minimum: 0
                    type: integer
                  sketches:
                    description: The tables whose rare values are counted in a sketch.
                      fathom fills them in from the data and the earlier model.
                    items:
                      description: The sketch of one table.
                      properties:
                        size:
                          description: The number of its lines of counters, in units
                            of 1,024.
                          maximum: 2097152
                          minimum: 1
                          type: integer
                        table:
                          description: The name of the table, without its width.
                          type: string
                        wanted:
                          description: The number of lines that the values of this
                            job and of the earlier ones call for.
                          maximum: 2147483648
                          minimum: 0
                          type: integer
                      type: object
                    type: array
                  tables:
                    description: With `shared`, fields that have the same dimension
                      and method are stored in one table. With `per_field`, every
                      field has its own tables (not available for the method `unified`).
                    enum:
                    - shared
                    - per_field
                    type: string
                  width:
                    description: The number of embedding dimensions that each field
                      stores. The remaining dimensions, up to `embedding_dim`, are
                      zero (`rows`, `hash`, `qr`).
                    maximum: 1024
                    minimum: 0
                    type: integer
                type: object
              from:
                description: 'Warm start: initializes the training from an earlier
                  model. The flag `--from` sets it. See warm starts.'
                properties:
                  absent:
                    description: The fields whose columns are absent from the training
                      records. They and their crosses get no gradient, and are not
                      counted. fathom fills them in.
                    items:
                      type: string
                    type: array
                  cuts:
                    description: Filled in by fathom for `spec.budget.keep_shape`.
                      It names the shape that the earlier model is cut to.
                    type: string
                  encodings:
                    description: The target encodings that go on counting, but keep
                      their weights. fathom fills them in.
                    items:
                      type: string
                    type: array
                  lanes:
                    description: Filled in by releases up to 0.9. It has no effect.
                    maximum: 256
                    minimum: 0
                    type: integer
                  log_odds:
                    description: The log-odds of the positives that the earlier job
                      has trained on. fathom fills them in.
                    type: number
                  model:
                    description: 'The location of the earlier model: a checkpoint,
                      an artifact (which has the weights but no optimizer state),
                      or a model store. It is a URL, or a directory that all processes
                      reach by the same path.'
                    type: string
                  new_fields:
                    description: Filled in by fathom. It names the fields that the
                      earlier model lacks, whose unknown values are no cause for a
                      warning.
                    items:
                      type: string
                    type: array
                  new_layers:
                    description: Allows a change of the job after which layers begin
                      again with random weights. fathom then sets it to whether the
                      network has untrained weights, which get a higher learning rate.
                    type: boolean
                  records:
                    description: How many records the earlier models have trained
                      on. fathom fills it in.
                    properties:
                      counted:
                        description: How many records were trained on since then,
                          once for each epoch.
                        minimum: 0
                        type: integer
                      step:
                        description: The step at which this job begins.
                        minimum: 0
                        type: integer
                      uncounted:
                        description: About how many records were learned before the
                          rows began to count their updates.
                        minimum: 0
                        type: integer
                    type: object
                  replaces:
                    description: The checkpoint of a follower's last model, if this
                      job continues from a retrained one instead. fathom fills it
                      in.
                    type: string
                  replaces_hash:
                    description: The hash of that model. fathom fills it in.
                    type: string
                  schedule:
                    description: Whether the warm-up and the learning rate schedule
                      start over (`restart`) or resume at the step count of the earlier
                      model (`continue`). `continue` needs a checkpoint, and a schedule
                      that has not yet fallen to 0.
                    enum:
                    - restart
                    - continue
                    type: string
                  search_rows:
                    description: Filled in by fathom for a job with a budget. It is
                      the number of rows of the model whose dimension search this
                      job keeps, and tells when a new search is due.
                    minimum: 0
                    type: integer
                  search_steps:
                    description: Filled in like `search_rows`. It is the number of
                      steps that the searched model was trained for.
                    minimum: 0
                    type: integer
                  sifted:
                    description: Filled in like `cuts`. It says that the servers load
                      only the rows which fit the training budget of that shape.
                    type: boolean
                  state_hash:
                    description: The hash of the earlier model. If you set it, a model
                      with any other hash is refused. Otherwise fathom fills it in,
                      so that the stored job identifies everything that the result
                      depends on.
                    type: string
                  zero_rows:
                    description: Filled in by fathom. It is true if new embedding
                      rows start at zero instead of `embedding_init`, which is the
                      case unless they would get no gradient there, as with embedding
                      dimensions that the earlier model lacks.
                    type: boolean
                required:
                - model
                type: object
              gate:
                description: The thresholds of the publishing gate, which checks new
                  files and models in updates. These settings do not affect the trained
                  model. A threshold of 0 stands for its default.
                properties:
                  accept_lasting:
                    description: 'Accepts a lasting change: three periods in a row
                      that differ from the recent ones, but resemble each other.'
                    type: boolean
                  cardinality_ratio:
                    description: The factor by which the effective number of different
                      values of a field may lie outside the range of the recent periods.
                    maximum: 1000000
                    minimum: 0
                    type: number
                  duplicates_rise:
                    description: By how much the share of records that repeat another
                      record of the same period may exceed the highest share of the
                      recent periods.
                    maximum: 1
                    minimum: 0
                    type: number
                  enabled:
                    description: Set it to `false` to turn the gate off.
                    type: boolean
                  file_auc_drop:
                    description: The fraction of its usual advantage over guessing
                      (the AUC minus 0.5) that the current model may lose on a new
                      period.
                    maximum: 1
                    minimum: 0
                    type: number
                  known_drop:
                    description: The fraction by which the share of a field's values
                      that the model knows may fall below the lowest share of the
                      recent periods.
                    maximum: 1
                    minimum: 0
                    type: number
                  label_rate_ratio:
                    description: The factor by which a period's share of positive
                      labels, or of negative ones, the share of a class, or the mean
                      of numeric labels may lie outside the range of the recent periods.
                    maximum: 1000000
                    minimum: 0
                    type: number
                  model_auc_drop:
                    description: By how much the AUC of a new model may be below that
                      of the current model on the same records. It also applies to
                      the accuracy of classes and the concordance of numbers.
                    maximum: 1
                    minimum: 0
                    type: number
                  model_log_loss_rise:
                    description: The fraction by which the log loss of a new model
                      may exceed that of the current model on the same records.
                    maximum: 1000000
                    minimum: 0
                    type: number
                  present_drop:
                    description: The fraction by which the share of records that have
                      a value in a field may fall below the lowest share of the recent
                      periods.
                    maximum: 1
                    minimum: 0
                    type: number
                  records_ratio:
                    description: The factor by which a period's number of records
                      may lie outside the range of the recent periods.
                    maximum: 1000000
                    minimum: 0
                    type: number
                  skip:
                    description: 'Checks to turn off: any of `records`, `label_rate`,
                      `duplicates`, `missing`, `unknown`, `cardinality`, `file_auc`,
                      `leak`, `model_auc`, `model_log_loss`, `times` and `lists`.'
                    items:
                      type: string
                    type: array
                  trusted_columns:
                    description: Columns that may be added to the job although they
                      look like leaks, because they have their values when a record
                      is scored.
                    items:
                      type: string
                    type: array
                type: object
              launch:
                description: How the job runs on Kubernetes. Most settings stand for
                  the flags of `fathom launch` and `fathom manifest` that have their
                  names, and a flag overrides its setting. The operator takes omitted
                  settings from its chart. `fathom run` ignores this section.
                properties:
                  ca_secret:
                    description: A secret with the certificates of a private authority
                      to trust, such as that of your object store.
                    type: string
                  coordinator_memory:
                    description: The memory of a coordinator, in GiB.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  coordinator_scratch:
                    description: The temporary space of a coordinator, in GiB.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  coordinators:
                    description: The number of coordinators, of which one leads.
                    maximum: 7
                    minimum: 0
                    type: integer
                  data_claim:
                    description: A volume claim with the data, which is mounted at
                      `spec.data.root`.
                    type: string
                  deadline_minutes:
                    description: Has the operator fail the job and remove its pods
                      this long after it was started or last resumed.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  env_secret:
                    description: A secret whose keys become environment variables
                      of the pods, such as the keys of a bucket.
                    type: string
                  etcd:
                    description: The HTTPS URLs of an existing etcd.
                    items:
                      type: string
                    type: array
                  etcd_secret:
                    description: A secret with the credentials for the existing etcd.
                    type: string
                  etcd_storage:
                    description: The size of an etcd member's volume.
                    type: string
                  follow:
                    description: Trains on every new file that matches `spec.data.train`,
                      and publishes a model after each.
                    type: boolean
                  force_publish:
                    description: Publishes the model even if it fails the publishing
                      gate.
                    type: boolean
                  image:
                    description: The image of all containers, with a tag or a digest.
                    type: string
                  issuer:
                    description: The cert-manager issuer that signs the certificates.
                    type: string
                  keep_cluster:
                    description: Has the operator keep the pods and volumes after
                      the model is published.
                    type: boolean
                  keep_models:
                    description: The number of models to keep in the model store.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  layout:
                    description: '`cluster`, `pod` for one pod without volumes, or
                      `auto` for one pod if the job is small.'
                    type: string
                  new_only:
                    description: With `follow`, skips the files that exist at the
                      start.
                    type: boolean
                  page_annotation:
                    description: The annotations of that Ingress.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  page_host:
                    description: The host name of an Ingress for the training page.
                    type: string
                  patch:
                    description: Patches for the pods and other objects. Those of
                      `--patch` are applied after these.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    type: array
                  pool:
                    description: Pools of parameter servers, such as `fast=3,storage-class=nvme`.
                    items:
                      type: string
                    type: array
                  publish:
                    description: The URL of the model store to publish to.
                    type: string
                  queue:
                    description: The workers' queue in Kueue, or in Volcano if that
                      is the scheduler.
                    type: string
                  recover_after_minutes:
                    description: Lets the operator delete the volumes and continue
                      from the newest checkpoint once a majority has been lost for
                      this long.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  replace_lost_nodes:
                    description: Lets the coordinators replace the pods and volumes
                      of a lost node.
                    type: boolean
                  rows:
                    description: The expected number of embedding rows, from which
                      shards, memory and volumes are planned. `fathom data inspect`
                      counts them.
                    maximum: 1099511627776
                    minimum: 0
                    type: integer
                  schedule:
                    description: Has the operator train the job again at the times
                      of a cron expression, such as `0 3 * * *` for 03:00 UTC.
                    type: string
                  scheduler:
                    description: The scheduler of the workers' pods.
                    type: string
                  secret:
                    description: Existing secrets with certificates, by role.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  serve:
                    description: 'Has the operator run inference servers for the model
                      store. `serve: {}` takes all defaults.'
                    properties:
                      allow_namespace:
                        description: Other namespaces whose pods may send requests.
                        items:
                          type: string
                        type: array
                      catalog:
                        description: The URL of the catalog of items. It is read again
                          when it changes.
                        type: string
                      cpu:
                        description: The CPU request of an inference server, in thousandths
                          of a processor.
                        maximum: 1048576
                        minimum: 0
                        type: integer
                      events:
                        description: The URL of the folder in which the servers keep
                          the events or the feedback that they are sent.
                        type: string
                      events_flush_seconds:
                        description: The time between two files of events or lists.
                        maximum: 3600
                        minimum: 0
                        type: integer
                      events_redis:
                        description: The URL of a Redis or Valkey server that passes
                          events among the servers at once.
                        type: string
                      least:
                        description: The minimum number of inference servers.
                        maximum: 1048576
                        minimum: 0
                        type: integer
                      log_requests:
                        description: The URL to which the servers write a sample of
                          the requests and lists.
                        type: string
                      log_sample:
                        description: The share of the requests that is logged.
                        maximum: 1
                        minimum: 0
                        type: number
                      memory:
                        description: The memory of an inference server, in GiB. It
                          must hold two models during an update.
                        maximum: 1048576
                        minimum: 0
                        type: integer
                      most:
                        description: The maximum number that the autoscaler may start.
                        maximum: 1048576
                        minimum: 0
                        type: integer
                      plain:
                        description: Serves without TLS and authentication, for use
                          behind an ingress or a service mesh.
                        type: boolean
                      split:
                        description: Shares the users among labels or versions, such
                          as `[stable=90, current=10]`.
                        items:
                          type: string
                        type: array
                      split_by:
                        description: The column with the user's id, for `split`.
                        type: string
                      table_cache_size:
                        description: Keeps the embedding tables on the node's disk,
                          and requests this many GiB of it.
                        maximum: 1048576
                        minimum: 0
                        type: integer
                    type: object
                  server_cpu:
                    description: The CPU request of a parameter server, in thousandths
                      of a processor.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  server_memory:
                    description: The memory of a parameter server, in GiB.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  server_scratch:
                    description: The temporary space of a parameter server, in GiB.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  server_storage:
                    description: The size of a parameter server's volume, such as
                      `20Gi`.
                    type: string
                  storage_class:
                    description: The storage class of the volumes.
                    type: string
                  suspend:
                    description: Has the operator stop the workers. The parameter
                      servers keep what was trained.
                    type: boolean
                  train_rows:
                    description: The expected number of training records, or with
                      `follow` those of one file.
                    maximum: 1099511627776
                    minimum: 0
                    type: integer
                  waiting:
                    description: The expected number of values that `min_count` leaves
                      without a row. `fathom data inspect` counts them too.
                    maximum: 1099511627776
                    minimum: 0
                    type: integer
                  worker_cpu:
                    description: The CPU request of a worker, in thousandths of a
                      processor.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  worker_memory:
                    description: The memory of a worker, in GiB.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  worker_scratch:
                    description: The temporary space of a worker, in GiB.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                type: object
              model:
                description: The model architecture; see models. A setting that only
                  some models have lists them in parentheses. It is an error to give
                  a setting that the chosen model does not have.
                properties:
                  attention_dim:
                    description: The total size of all attention heads (`autoint`,
                      `autoint_plus`), or the hidden size of the attention network
                      (`afm`).
                    maximum: 4096
                    minimum: 0
                    type: integer
                  attention_layers:
                    description: The number of self-attention layers (`autoint`, `autoint_plus`).
                    maximum: 64
                    minimum: 0
                    type: integer
                  batch_norm:
                    description: Applies batch normalization to every hidden layer
                      of the MLP, before the activation. The statistics are computed
                      per lane (see `spec.train.lanes`).
                    type: boolean
                  batch_norm2:
                    description: Applies batch normalization to every hidden layer
                      of the second MLP (`finalmlp`).
                    type: boolean
                  blocks:
                    description: Your own network, as a list of blocks that each read
                      earlier ones (`custom`).
                    items:
                      description: One block. A setting that only some types have
                        lists them in parentheses.
                      properties:
                        attention_dim:
                          description: The total size of all heads, or the hidden
                            size of the attention network (`self_attention`, `attention_pool`,
                            `target_attention`).
                          maximum: 4096
                          minimum: 0
                          type: integer
                        batch_norm:
                          description: Applies batch normalization to every hidden
                            layer (`mlp`).
                          type: boolean
                        column:
                          description: Which of a value's up to three separate embeddings
                            is read (`embedding`).
                          enum:
                          - embedding
                          - context
                          - vector
                          type: string
                        dropout:
                          description: The dropout probability of the hidden units
                            or of the attention weights (`mlp`, `dropout`, `self_attention`,
                            `attention_pool`, `transformer`, `causal_encoder`).
                          type: number
                        experts:
                          description: The number of these experts (`cross_v2`).
                          maximum: 64
                          minimum: 0
                          type: integer
                        factor:
                          description: What the result is multiplied by (`fm`).
                          maximum: 1000
                          minimum: 0
                          type: number
                        field_aware:
                          description: Gives every value one embedding for each other
                            field (`embedding`).
                          type: boolean
                        fields:
                          description: The names of the fields or dense inputs in
                            the group (`embedding`, `weights`, `dense`, `history`).
                          items:
                            type: string
                          type: array
                        heads:
                          description: The number of heads (`self_attention`, `fusion`,
                            `transformer`, `causal_encoder`).
                          maximum: 1024
                          minimum: 0
                          type: integer
                        hidden:
                          description: The sizes of the hidden layers (`mlp`, `cin`,
                            `gate`).
                          items:
                            type: integer
                          type: array
                        inputs:
                          description: The names of the blocks that it reads. A type
                            that has one input concatenates several.
                          items:
                            type: string
                          type: array
                        last:
                          description: How many of the newest events are read (`history`).
                          maximum: 1024
                          minimum: 0
                          type: integer
                        layer_norm:
                          description: Applies layer normalization to the result (`self_attention`).
                          type: boolean
                        layers:
                          description: The number of layers (`cross`, `cross_v2`,
                            `causal_encoder`).
                          maximum: 64
                          minimum: 0
                          type: integer
                        low_rank:
                          description: The rank of the experts that replace the weight
                            matrix (`cross_v2`).
                          maximum: 4096
                          minimum: 0
                          type: integer
                        match:
                          description: Reads only the events that have the candidate's
                            value in this field (`history`).
                          type: string
                        name:
                          description: The name by which later blocks refer to it.
                            The names of its tensors begin with it.
                          type: string
                        no_bias:
                          description: Leaves out the bias (`linear`).
                          type: boolean
                        no_softmax:
                          description: Leaves the attention weights unnormalized,
                            as the paper on DIN does (`target_attention`).
                          type: boolean
                        norm_placement:
                          description: The same as `spec.model.norm_placement` (`mlp`,
                            `self_attention`).
                          enum:
                          - pre
                          - peri
                          type: string
                        output_dropout:
                          description: The dropout probability of the result (`attention_pool`).
                          type: number
                        outputs:
                          description: The size of the result (`bias`, `linear`, `mlp`).
                          maximum: 65536
                          minimum: 0
                          type: integer
                        residual:
                          description: Adds the input to the result (`self_attention`).
                          type: boolean
                        scale:
                          description: Divides the attention scores by the square
                            root of the head size (`self_attention`).
                          type: boolean
                        task:
                          description: The task whose logits this block computes.
                          type: string
                        tower:
                          description: The same as `spec.model.tower` (`mlp`).
                          enum:
                          - mlp
                          - hourglass
                          - parallel
                          - routed
                          type: string
                        tower_width:
                          description: The same as `spec.model.tower_width` (`mlp`).
                          maximum: 65536
                          minimum: 0
                          type: integer
                        type:
                          description: |-
                            What the block computes.
                            `embedding`: The embeddings of a group of fields, one vector for each.
                            `weights`: The first-order weights of a group of fields, one number for each.
                            `dense`: A group of dense inputs, as one vector.
                            `bias`: A trained vector that is the same for all records.
                            `concat`: Its inputs side by side. If all their vectors have one length, they stay separate vectors; otherwise they become one.
                            `zip`: Joins the first vectors of all its inputs, then the second ones, and so on.
                            `sum`: The sum of all numbers of its input.
                            `sum_vectors`: The element-wise sum of all vectors of its inputs.
                            `add`: The element-wise sum of its inputs.
                            `multiply`: The element-wise product of two inputs.
                            `dot`: The dot product of two inputs.
                            `linear`: A fully connected layer without an activation.
                            `mlp`: Fully connected hidden layers with ReLU. With `outputs`, a linear layer of that size follows them.
                            `layer_norm`: Layer normalization over all numbers of its input.
                            `dropout`: Sets a share of its input to zero in training.
                            `fm`: The sum of the dot products of all pairs of vectors, as in a factorization machine.
                            `ffm`: The same for a field-aware factorization machine. Its input is an embedding of all fields with `field_aware`.
                            `pair_products`: The dot products of all pairs of vectors.
                            `bi_interaction`: The sum of the element-wise products of all pairs of vectors, as in NFM.
                            `cin`: The compressed interaction network of xDeepFM. `hidden` lists the feature maps of its layers.
                            `cross`: The cross layers of DCN, with one weight vector each.
                            `cross_v2`: The cross layers of DCN V2, with one weight matrix each, or with `low_rank` a mixture of low-rank experts.
                            `self_attention`: One layer of AutoInt, in which every vector attends to all vectors.
                            `attention_pool`: The sum of the element-wise products of all pairs of vectors, weighted by attention, as in AFM.
                            `gate`: Multiplies each number of the first input by a factor between 0 and 2, which an MLP computes from the second input. Without one, the factors are the same for all records.
                            `fusion`: A bilinear form of two inputs, as at the end of FinalMLP.
                            `mixture`: A weighted mean of experts, as in MMoE. The first input has one number for each of the other inputs, and their softmax gives the weights.
                            `history`: The newest events of a sequence, each with the embeddings of its fields.
                            `pool`: The mean of a history's events, with a trained weight for each distance from its end.
                            `target_attention`: The attention of DIN. It weighs the events of a history (the first input) by a candidate (the second). Its result is their sum u, u times the candidate, and ln(1 + their number).
                            `transformer`: The transformer layer of BST over the events of a history (the first input) and a candidate (the second). Its result is the candidate's state.
                            `causal_encoder`: The causal transformer of SASRec over a history. Its result is the state of the newest event.
                            `towers`: The last block of a retrieval model. It scales the vectors of the user (the first input) and of the item (the second) to length 1.
                          enum:
                          - embedding
                          - weights
                          - dense
                          - bias
                          - concat
                          - zip
                          - sum
                          - sum_vectors
                          - add
                          - multiply
                          - dot
                          - linear
                          - mlp
                          - layer_norm
                          - dropout
                          - fm
                          - ffm
                          - pair_products
                          - bi_interaction
                          - cin
                          - cross
                          - cross_v2
                          - self_attention
                          - attention_pool
                          - gate
                          - fusion
                          - mixture
                          - history
                          - pool
                          - target_attention
                          - transformer
                          - causal_encoder
                          - towers
                          type: string
                      required:
                      - name
                      - type
                      type: object
                    type: array
                  bottom_hidden:
                    description: The hidden layer sizes of the bottom MLP, which turns
                      the dense inputs into one more embedding (`dlrm`). A layer of
                      `embedding_dim` follows them.
                    items:
                      type: integer
                    type: array
                  center_gradients:
                    description: Subtracts most of a field's mean gradient from the
                      gradients of its rows.
                    type: boolean
                  cin_units:
                    description: The number of feature maps in each layer of the compressed
                      interaction network (`xdeepfm`).
                    items:
                      type: integer
                    type: array
                  context1:
                    description: The fields that feed the gate of the first MLP, as
                      zero-based positions in `spec.data.fields` (`finalmlp`).
                    items:
                      type: integer
                    type: array
                  context2:
                    description: The fields that feed the gate of the second MLP.
                      A field can feed only one of the two gates (`finalmlp`).
                    items:
                      type: integer
                    type: array
                  cross_layers:
                    description: The number of cross layers (`dcn`, `dcnv2`).
                    maximum: 64
                    minimum: 0
                    type: integer
                  cross_structure:
                    description: How the MLP is combined with the cross network (`dcn`,
                      `dcnv2`). `parallel` puts it beside the cross layers, `stacked`
                      on top of them (`dcnv2` only), and `crossnet_only` omits it.
                    enum:
                    - parallel
                    - stacked
                    - crossnet_only
                    type: string
                  dropout:
                    description: The dropout probability, below 1. It applies to the
                      hidden units of the MLP, or to the attention weights (`autoint`,
                      `autoint_plus`, `afm`).
                    maximum: 1
                    minimum: 0
                    type: number
                  dropout2:
                    description: The dropout probability of the second MLP (`finalmlp`)
                      or of the pooled pairwise products (`afm`).
                    maximum: 1
                    minimum: 0
                    type: number
                  embedding_dim:
                    description: 'The embedding dimension: the length of the vector
                      that represents one value of a field (all models except `lr`).
                      `ffm` learns one such vector for each of the other fields. The
                      default of `two_tower` is 64.'
                    maximum: 1024
                    minimum: 0
                    type: integer
                  experts:
                    description: The number of experts in each cross layer (`dcnv2`
                      with `low_rank`), or of those that all tasks share (`mmoe`,
                      `ple`).
                    maximum: 64
                    minimum: 0
                    type: integer
                  field_scales:
                    description: Multiplies each dimension of each field by a trained
                      factor.
                    type: boolean
                  fixed_batch_norm:
                    description: Makes batch normalization use its running statistics
                      in training too, and keeps them fixed. Otherwise a file that
                      covers only one segment of the traffic would shift all scores.
                    type: boolean
                  fm_fields:
                    description: The fields whose pairs the factorization machine
                      multiplies (`deepfm`).
                    items:
                      type: string
                    type: array
                  fm_scale:
                    description: The factor of the factorization machine's output
                      (`deepfm`).
                    maximum: 1000
                    minimum: 0
                    type: number
                  gate_hidden:
                    description: The hidden layer sizes of the feature-selection gates
                      in front of the two MLPs (`finalmlp`).
                    items:
                      type: integer
                    type: array
                  heads:
                    description: The number of attention heads (`autoint`, `autoint_plus`)
                      or of heads in the fusion layer (`finalmlp`). It must divide
                      the size that is split among the heads.
                    maximum: 1024
                    minimum: 0
                    type: integer
                  hidden:
                    description: 'The sizes of the hidden layers of the MLP, from
                      first to last. Leave it out for models without an MLP: `lr`,
                      `fm`, `fwfm`, `ffm`, `afm`, `autoint`, and `cross_structure:
                      crossnet_only`.'
                    items:
                      type: integer
                    type: array
                  hidden2:
                    description: The sizes of the hidden layers of the second MLP
                      (`finalmlp`).
                    items:
                      type: integer
                    type: array
                  history:
                    description: |-
                      How the sequences are encoded.
                      `pool`: a mean that is weighted by recency.
                      `din`: attention to the candidate.
                      `bst`: a transformer layer.
                      `sim`: attention to the newest events, and to those of the candidate's category.
                      `sasrec`: a causal transformer.
                    enum:
                    - pool
                    - din
                    - bst
                    - sim
                    - sasrec
                    type: string
                  history_length:
                    description: How many of the newest events the encoder reads.
                    maximum: 1024
                    minimum: 0
                    type: integer
                  interaction:
                    description: The input of the MLP (`dlrm`). `dot` uses the dot
                      products of all pairs of embeddings, and `cat` the concatenated
                      embeddings.
                    enum:
                    - dot
                    - cat
                    type: string
                  layer_norm:
                    description: Applies layer normalization to the output of each
                      attention layer, before the activation (`autoint`, `autoint_plus`).
                    type: boolean
                  levels:
                    description: The number of levels of experts (`ple`).
                    maximum: 16
                    minimum: 0
                    type: integer
                  linear_type:
                    description: The form of the linear term (`fwfm`). `LW` learns
                      one weight per value, `FeLV` one vector per value, and `FiLV`
                      one vector per field.
                    enum:
                    - LW
                    - FeLV
                    - FiLV
                    type: string
                  low_rank:
                    description: Replaces the weight matrix of every cross layer with
                      a mixture of low-rank experts of this rank. 0 keeps the full
                      matrix (`dcnv2`).
                    maximum: 4096
                    minimum: 0
                    type: integer
                  name:
                    description: The model to train.
                    enum:
                    - lr
                    - fm
                    - dnn
                    - wide_deep
                    - deepfm
                    - fnn
                    - ipnn
                    - dcn
                    - dcnv2
                    - xdeepfm
                    - autoint
                    - autoint_plus
                    - nfm
                    - afm
                    - fwfm
                    - ffm
                    - dlrm
                    - finalmlp
                    - shared_bottom
                    - mmoe
                    - ple
                    - esmm
                    - two_tower
                    - custom
                    type: string
                  narrow_inputs:
                    description: Gives fully connected layers no weights for the dimensions
                      that a field lacks. A search sets it.
                    type: boolean
                  norm_placement:
                    description: Where layer normalization is applied in the towers
                      `hourglass` and `parallel`. `pre` normalizes before every block
                      and after the last one. `peri` also normalizes after every block
                      and before the first one. For `autoint` and `autoint_plus` with
                      `layer_norm`, `peri` normalizes before and after the attention,
                      and leaves the residual path alone.
                    enum:
                    - pre
                    - peri
                    type: string
                  residual:
                    description: Adds the input of each attention layer to its output
                      (`autoint`, `autoint_plus`).
                    type: boolean
                  scale:
                    description: Divides attention scores by the square root of the
                      head size (`autoint`, `autoint_plus`).
                    type: boolean
                  task_experts:
                    description: The number of experts that each task has for itself
                      (`ple`).
                    maximum: 64
                    minimum: 0
                    type: integer
                  task_hidden:
                    description: The hidden layer sizes of each task's own MLP (`shared_bottom`,
                      `mmoe`, `ple`). In these models, `hidden` describes the shared
                      MLP or each expert.
                    items:
                      type: integer
                    type: array
                  tower:
                    description: |-
                      The structure of the MLP. All choices except `mlp` are experimental.
                      `mlp`: a stack of fully connected layers.
                      `hourglass`: a stack of residual blocks, one per entry of `hidden`, each of which adds W relu(W norm(z) + b) + b to a wide vector z.
                      `parallel`: the same blocks side by side, all reading the initial z.
                      `routed`: an MLP in which a record uses half of the units, three eighths that all records share and one eighth that a router selects (following MoHD).
                    enum:
                    - mlp
                    - hourglass
                    - parallel
                    - routed
                    type: string
                  tower_hidden:
                    description: The hidden layer sizes of each tower (`two_tower`).
                    items:
                      type: integer
                    type: array
                  tower_width:
                    description: The length of the wide vector that the residual blocks
                      add to (experimental towers `hourglass` and `parallel`).
                    maximum: 65536
                    minimum: 0
                    type: integer
                  wide:
                    description: Adds a linear term with one weight per value, as
                      in Wide & Deep (`autoint`, `autoint_plus`).
                    type: boolean
                type: object
              search:
                description: 'Embedding dimension search: finds how many dimensions
                  each field needs. It trains a supernet (one model that works at
                  many dimensions), compares candidates on the validation split, and
                  retrains the best one. See search.'
                properties:
                  archive:
                    description: The number of best candidates from which parents
                      are drawn.
                    maximum: 1000
                    minimum: 1
                    type: integer
                  budget:
                    description: The size limit for the embedding weights of the final
                      model. Set at most one of `bytes`, `params` and `fraction`.
                    properties:
                      bytes:
                        description: The limit in bytes.
                        maximum: 1125899906842624
                        minimum: 0
                        type: integer
                      fraction:
                        description: The limit as a fraction of the full model, which
                          has all rows at the full dimension. It counts weights; with
                          `precisions` it counts bytes, relative to float32.
                        maximum: 1
                        minimum: 0
                        type: number
                      params:
                        description: The limit as a number of weights.
                        maximum: 281474976710656
                        minimum: 0
                        type: integer
                    type: object
                  distillation:
                    description: 'The weight of a distillation loss, in which the
                      predictions at the full dimension teach the smaller dimensions.
                      Requires `sampling: all`.'
                    maximum: 100
                    minimum: 0
                    type: number
                  epochs:
                    description: The number of epochs for the supernet. If it exceeds
                      `spec.train.epochs`, the supernet's `decay_steps` grow in proportion.
                    maximum: 10000
                    minimum: 1
                    type: integer
                  full_width:
                    description: The probability that a record trains the supernet
                      with all fields at the full dimension.
                    maximum: 1
                    minimum: 0
                    type: number
                  full_width_last:
                    description: Changes `full_width` linearly, so that it reaches
                      this value at the end of the supernet's training. Requires `full_width`
                      above 0.
                    maximum: 1
                    minimum: 0
                    type: number
                  gates:
                    description: Experimental. Gates are learned factors that switch
                      embedding dimensions on or off. The strategies dnis and autodim
                      learn them on the validation split, and ihas computes them per
                      record.
                    properties:
                      clusters:
                        description: The number of clusters of records, each of which
                          gets its own dimensions (`ihas`).
                        maximum: 64
                        minimum: 0
                        type: integer
                      hidden:
                        description: The size of the hidden layer of the gating network
                          (`ihas`).
                        maximum: 4096
                        minimum: 0
                        type: integer
                      kind:
                        description: What a gate of `dnis` controls. With `prefix`,
                          one gate per field sets its dimension. With `dimension`,
                          each dimension has a gate, and the final model keeps those
                          with the largest product of gate and root mean square weight.
                        enum:
                        - prefix
                        - dimension
                        type: string
                      learning_rate:
                        description: The learning rate of the gates, whose gradients
                          are normalized by their mean magnitude. For `ihas`, it is
                          the Adam learning rate of the gating network.
                        maximum: 1000000
                        minimum: 0
                        type: number
                      penalty:
                        description: The cost of keeping a dimension, in units of
                          the mean gradient (`dnis`), or the weight of the regularizer
                          (`ihas`).
                        maximum: 1000000
                        minimum: 0
                        type: number
                      warmup:
                        description: The fraction of the supernet's steps that pass
                          before the gates start to learn.
                        maximum: 1
                        minimum: 0
                        type: number
                    type: object
                  generations:
                    description: The number of generations (`evolution`, `guided`,
                      `random`).
                    maximum: 10000
                    minimum: 1
                    type: integer
                  keep_supernet:
                    description: Keeps a checkpoint of the trained supernet and names
                      it in the result. `fathom run --restore` can reuse it to search
                      with other budgets or strategies. Requires `spec.checkpoint.dir`,
                      which `fathom run` sets.
                    type: boolean
                  mutation:
                    description: The probability that a mutation redraws the dimension
                      of a field.
                    maximum: 1
                    minimum: 1e-06
                    type: number
                  oov:
                    description: Learns one out-of-vocabulary row per field, which
                      pruned values use instead of zeros. It counts toward the budget.
                    type: boolean
                  pareto:
                    description: Searches for the whole Pareto front of size against
                      AUC. The smallest candidate whose AUC is within `tolerance`
                      of the best is retrained.
                    type: boolean
                  population:
                    description: The number of candidates per generation. The coordinator
                      can store about 22,000 candidates per search.
                    maximum: 1000
                    minimum: 1
                    type: integer
                  precisions:
                    description: 'Mixed-precision search: the number formats to choose
                      from, out of f32, f16, f8, int8, int4, int3, int2, int1. The
                      search picks one per field, uses up the whole budget in bytes,
                      and retrains with quantized weights. Available with evolution,
                      guided, random, sensitivity, uniform and ladder.'
                    items:
                      type: string
                    type: array
                  progressive:
                    description: 'Progressive shrinking: the fraction of the supernet''s
                      steps during which smaller dimensions are phased in one by one.
                      With 0, all are trained from the start.'
                    maximum: 1
                    minimum: 0
                    type: number
                  pruning:
                    description: Prunes rows with thresholds that are learned while
                      the supernet trains.
                    properties:
                      kind:
                        description: '`hard` treats a row as zero unless its norm
                          exceeds the threshold (OptEmbed). `soft` shrinks every weight
                          toward zero by the threshold sigmoid(s), and drops rows
                          that become all zero (PEP).'
                        enum:
                        - hard
                        - soft
                        type: string
                      learning_rate:
                        description: The learning rate of the thresholds. Hard thresholds
                          use plain gradient descent. Soft thresholds use Adam on
                          s, which starts at -15 and grows by about this much per
                          step.
                        maximum: 1000000
                        minimum: 0
                        type: number
                      norm:
                        description: The row norm that hard thresholds are compared
                          with. `linf` is the largest absolute weight.
                        enum:
                        - l1
                        - l2
                        - linf
                        type: string
                      per:
                        description: |-
                          What gets its own threshold.
                          `field`: each field.
                          `feature`: each row. A hard threshold is then the sum of a per-field part, moved only by the regularizer, and a per-row part, moved only by the loss.
                          `dimension`: each dimension of each field (`soft` only).
                          `value`: each single weight (`soft` only).
                          With the last two, the final model drops every dimension that has become all zero, wherever it lies in the vector.
                        enum:
                        - field
                        - dimension
                        - feature
                        - value
                        type: string
                      weight:
                        description: The pressure to prune. For `hard`, it is the
                          weight of the regularizer, the sum of exp(-threshold). For
                          `soft`, it is the weight decay of s.
                        maximum: 1000000
                        minimum: 0
                        type: number
                    type: object
                  retrain_from:
                    description: 'How the final model is initialized: with the supernet''s
                      initial weights (`init`), its trained weights (`supernet`),
                      or new random weights (`fresh`).'
                    enum:
                    - init
                    - supernet
                    - fresh
                    type: string
                  rows:
                    description: 'Row pruning: the fractions of a field''s rows to
                      choose from, in ascending order and ending with 1. The search
                      picks one per field. Rows are ranked by their norm times n p
                      (1 - p), where n is the number of records with the value and
                      p their rate of positives. A pruned value keeps only its linear
                      weight. Not available with dnis, autodim and ihas.'
                    items:
                      type: number
                    type: array
                  sampling:
                    description: 'How often the supernet draws a new random dimension
                      for each field: for every record (`sample`), for every `batch`,
                      or never (`none`). With `all`, every step makes one pass per
                      dimension, with the same dimension for all fields (Matryoshka
                      training).'
                    enum:
                    - all
                    - sample
                    - batch
                    - none
                    type: string
                  screen:
                    description: The fraction of the validation split on which all
                      candidates are evaluated first. The best quarter of each generation
                      is then evaluated on the whole split, and only those candidates
                      can win. 1 turns this screening off.
                    maximum: 1
                    minimum: 0.001
                    type: number
                  seed_relevance:
                    description: Starts the evolution from the candidates of the strategy
                      `ard`.
                    type: boolean
                  seed_sensitivity:
                    description: Starts the evolution from the candidates of the strategy
                      `sensitivity`.
                    type: boolean
                  strategy:
                    description: |-
                      How candidates are found.
                      `evolution` runs an evolutionary search with elitism, crossover and mutation, following OptEmbed.
                      `guided` runs the same search, and picks offspring with a regression on the results so far.
                      `random` evaluates as many random candidates as evolution would.
                      `sensitivity` shrinks one field at a time, then combines the reductions that cost the least AUC.
                      `ard` keeps the dimensions with the highest variance in the supernet.
                      `pep` prunes weights with learned soft thresholds, then keeps the dimensions with the highest variance.
                      `dnis` learns a soft dimension per field on the validation split (experimental).
                      `autodim` learns a probability for each candidate dimension on the validation split (experimental).
                      `ihas` clusters the records and gives each cluster its own dimensions, also in the final model (experimental).
                      `uniform` gives all fields the same dimension.
                      `mde` applies the power law of mixed-dimension embeddings.
                      `ladder` measures how much each field and its rare values contribute, and divides the budget among rows, dimensions and precision accordingly.
                    enum:
                    - evolution
                    - guided
                    - random
                    - sensitivity
                    - ard
                    - pep
                    - dnis
                    - autodim
                    - ihas
                    - uniform
                    - mde
                    - ladder
                    type: string
                  tolerance:
                    description: The validation AUC that may be given up for a smaller
                      model. If it is above 0, the fields of the best candidate are
                      narrowed for as long as the loss of AUC stays within it. Ratings,
                      classes and retrieval go by `spec.train.monitor.metric` instead.
                      For a loss or an error, the tolerance is a share of it.
                    maximum: 0.5
                    minimum: 0
                    type: number
                  widths:
                    description: The embedding dimensions to choose from, in ascending
                      order and ending with `embedding_dim`. Include 0 to let a field
                      lose its embedding; it keeps its linear weights, in models that
                      have them.
                    items:
                      type: integer
                    type: array
                type: object
              train:
                description: The training schedule and the optimizers.
                properties:
                  average_weights:
                    description: Keeps a moving average of all weights over about
                      the last third of the steps, and makes it the model that is
                      validated, checkpointed and exported at each validation. Training
                      goes on from the weights themselves. It takes a third more memory,
                      and needs `optimizer.every_row`. A warm start ignores it, because
                      its learning rates fall to 0 instead.
                    type: boolean
                  base_batch_size:
                    description: The batch size that the learning rates, weight decay
                      and schedules were tuned for. Used with `scale_rule`.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  batch_doubling_steps:
                    description: The number of steps between two doublings of the
                      batch. The first size lasts twice as long.
                    maximum: 1048576
                    minimum: 0
                    type: integer
                  batch_doublings:
                    description: Starts the training with a smaller batch, which doubles
                      this many times until it has `batch_size`. With 0 the batch
                      is constant. A warm start ignores it.
                    maximum: 10
                    minimum: 0
                    type: integer
                  batch_size:
                    description: 'The global batch size: the number of records in
                      one step, regardless of the number of workers.'
                    maximum: 1048576
                    minimum: 1
                    type: integer
                  bias_init:
                    description: The initial value of the output bias. With 0 it is
                      initialized like any other bias.
                    maximum: 100
                    minimum: -100
                    type: number
                  bias_learning_rate:
                    description: Trains the output bias with plain SGD at this learning
                      rate, on the schedule of the network's optimizer. With 0 that
                      optimizer trains it.
                    maximum: 1048576
                    minimum: 0
                    type: number
                  clip_norm:
                    description: 'Gradient clipping: the maximum global norm of a
                      step''s gradients, not counting weight decay. 0 turns clipping
                      off.'
                    minimum: 0
                    type: number
                  compute:
                    description: The precision of the network's matrix multiplications.
                      Weights always stay in float32. `int8` trains on bytes, which
                      takes about half the time, and scores in float32. `bf16` rounds
                      the operands to bfloat16, also in scoring, and is faster only
                      on AMD processors with AVX512_BF16. The model differs slightly
                      from that of `f32`, and is still bit-identical on every processor.
                    enum:
                    - f32
                    - bf16
                    - int8
                    type: string
                  dense_optimizer:
                    description: The optimizer of the network's dense parameters.
                      If `name` is left out, it is that of `optimizer`. Other omitted
                      settings take the defaults of the named optimizer.
                    properties:
                      accumulator:
                        description: The initial value of the accumulated squared
                          gradients (adagrad, row_adagrad, ftrl).
                        type: number
                      average_steps:
                        description: Filled in by fathom for `spec.train.average_weights`.
                          It is the number of steps in an epoch.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      average_stops:
                        description: Filled in by fathom, like `average_steps`. It
                          is the number of validations in an epoch.
                        maximum: 1000
                        minimum: 0
                        type: integer
                      beta1:
                        description: The decay rate of the moving average of gradients
                          (lamb, adam, adamw, cowclip).
                        type: number
                      beta2:
                        description: The decay rate of the moving average of squared
                          gradients (lamb, adam, adamw, cowclip).
                        type: number
                      clip_floor:
                        description: A lower bound on the row norm in that clipping
                          threshold; it is multiplied by the square root of the embedding
                          dimension (cowclip).
                        type: number
                      clip_ratio:
                        description: Clips the gradient norm of a row to this multiple
                          of the row's own norm, times the number of occurrences of
                          its value in the batch (cowclip).
                        type: number
                      convention:
                        description: 'Which implementation of LAMB to match: TensorFlow
                          Addons (`tfa`) or NVIDIA Apex (`apex`), in which the trust
                          ratio is 1 if there is no weight decay (lamb).'
                        enum:
                        - tfa
                        - apex
                        type: string
                      coupled:
                        description: Adds the weight decay to the gradient, as L2
                          regularization, instead of to the update (lamb).
                        type: boolean
                      decay_rate:
                        description: The factor of the `step` schedule, at most 1.
                        type: number
                      decay_steps:
                        description: The length of the `cosine` and `linear` schedules,
                          or the interval of the `step` schedule, in steps.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      epsilon:
                        description: A small constant in the denominator of the update,
                          for numerical stability. It is added to the root of the
                          squared gradients, or for lars to the gradient norm.
                        type: number
                      every_row:
                        description: Updates every row of a table at every step, as
                          a dense optimizer would, so that weight decay and momentum
                          also act on rows that are not in the batch (all except ftrl).
                          Otherwise only the rows in the batch are updated.
                        type: boolean
                      exclude_vectors:
                        description: Exempts biases and normalization scales from
                          weight decay, and fixes their trust ratio at 1 (lamb and
                          lars, dense parameters only).
                        type: boolean
                      granularity:
                        description: 'Which embedding weights share one trust ratio
                          (lamb, lars): those of one `row`, or those of all rows in
                          the batch that belong to one `field` or one `table`. `field`
                          requires `spec.embedding.tables: per_field`. Embeddings
                          and linear weights have separate ratios, as does each dense
                          tensor.'
                        enum:
                        - row
                        - field
                        - table
                        type: string
                      l1:
                        description: The L1 penalty, which sets weights with little
                          evidence to exactly zero (ftrl).
                        type: number
                      learning_rate:
                        description: The learning rate.
                        type: number
                      least_rate:
                        description: The final learning rate of the `cosine` and `linear`
                          schedules, as a fraction of the initial one.
                        type: number
                      look_ahead:
                        description: Corrects for stale gradients by keeping the weights
                          this many steps ahead along the momentum (lamb, adam, adamw).
                        maximum: 64
                        minimum: 0
                        type: number
                      momentum:
                        description: The momentum (sgd, lars).
                        type: number
                      name:
                        description: 'The optimization algorithm: lamb (Adam with
                          layer-wise learning rates, for large batches), lars (SGD
                          with momentum and layer-wise learning rates), adam, adamw
                          (Adam with decoupled weight decay), cowclip (Adam with per-row
                          gradient clipping, for large batches; embeddings only),
                          sgd, adagrad, row_adagrad (AdaGrad with one accumulator
                          per row; embeddings only) or ftrl.'
                        enum:
                        - lamb
                        - lars
                        - adam
                        - adamw
                        - cowclip
                        - sgd
                        - adagrad
                        - row_adagrad
                        - ftrl
                        type: string
                      nesterov:
                        description: Uses Nesterov momentum (sgd).
                        type: boolean
                      row_wise:
                        description: Keeps one second moment for each embedding instead
                          of one for each of its weights, which saves nearly a third
                          of a row on the servers (lamb, adam, adamw).
                        type: boolean
                      schedule:
                        description: The learning rate schedule after the warm-up.
                          `step` multiplies the rate by `decay_rate` every `decay_steps`.
                          `cosine` and `linear` lower it over `decay_steps` to `least_rate`
                          times its initial value. Reductions by `spec.train.plateau`
                          apply on top.
                        enum:
                        - constant
                        - step
                        - cosine
                        - linear
                        type: string
                      since:
                        description: Filled in by fathom in a warm start. It is the
                          step count of the earlier model, from which the warm-up
                          and the schedule start counting.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      smoothing:
                        description: The beta term of the per-coordinate learning
                          rate (ftrl).
                        type: number
                      sum_gradients:
                        description: Adds the whole gradient to its moving average
                          instead of 1 - beta1 times the gradient, as Apex does with
                          gradient averaging turned off (lamb).
                        type: boolean
                      trust_coefficient:
                        description: The norm of an update relative to the norm of
                          the weights (lars).
                        type: number
                      trust_floor:
                        description: A lower bound on the weight norm in the trust
                          ratio, so that rows with small weights keep learning (lamb,
                          lars).
                        type: number
                      trust_max:
                        description: An upper bound on the trust ratio; 0 means no
                          bound (lamb, lars).
                        type: number
                      trust_min:
                        description: A lower bound on the trust ratio (lamb, lars).
                        type: number
                      version:
                        description: The version of the optimizer's arithmetic. Version
                          2 sets tiny numbers to zero, and lets lamb, adam and adamw
                          catch up on a row's missed steps in closed form. Version
                          1 replays those steps exactly, which is much slower for
                          large tables. Version 3 is only for lamb on embeddings,
                          and keeps two numbers for each row.
                        maximum: 3
                        minimum: 0
                        type: integer
                      warm:
                        description: Makes ftrl start each update from the current
                          weights instead of deriving them from its own state, so
                          that a change of the learning rate does not rescale them
                          (ftrl).
                        type: boolean
                      warmup_steps:
                        description: The number of steps over which the learning rate
                          rises linearly from 0.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      weight_decay:
                        description: The weight decay. lamb and adamw add this fraction
                          of each weight to its update (decoupled decay). The other
                          optimizers add it to the gradient; for ftrl it is the L2
                          penalty.
                        type: number
                    type: object
                  early_stopping:
                    description: Stops training when the validation metric stops improving.
                      Write `{}` to turn it on with its defaults.
                    properties:
                      min_gain:
                        description: If the remaining epochs are expected to add less
                          than this share to what the validation loss has gained over
                          a constant, the next is the last one, and has a quarter
                          of the learning rates.
                        maximum: 1
                        minimum: 0
                        type: number
                      patience:
                        description: The number of consecutive validations without
                          improvement before training stops.
                        maximum: 10000
                        minimum: 1
                        type: integer
                    type: object
                  embedding_init:
                    description: The distribution that embedding weights are initialized
                      from.
                    properties:
                      kind:
                        description: '`normal` has mean 0 and standard deviation `scale`.
                          `uniform` covers [-scale, scale). `constant` sets every
                          weight to `scale`.'
                        enum:
                        - normal
                        - uniform
                        - constant
                        type: string
                      scale:
                        description: The scale of the distribution.
                        type: number
                    type: object
                  epochs:
                    description: The maximum number of passes over the training split.
                    maximum: 10000
                    minimum: 1
                    type: integer
                  final_stage:
                    description: Trains the model on the held-out records once it
                      has been scored on them, so that the exported model has seen
                      all records. Write `{}` to turn it on with its defaults. See
                      the final stage.
                    properties:
                      epochs:
                        description: How many epochs it trains on those records.
                        maximum: 100
                        minimum: 1
                        type: integer
                      learning_rate_factor:
                        description: What the learning rates of the job are multiplied
                          by.
                        maximum: 10
                        minimum: 0.0001
                        type: number
                    type: object
                  freeze:
                    description: Trains only a random subset of the hidden layers
                      at a time (LISA). The output layer, the embeddings and parameters
                      outside the numbered layers are always trained.
                    properties:
                      active:
                        description: The number of hidden layers that are trained
                          at a time.
                        maximum: 65536
                        minimum: 1
                        type: integer
                      every:
                        description: The number of steps after which a new subset
                          is drawn.
                        maximum: 2147483647
                        minimum: 1
                        type: integer
                    type: object
                  frequent_share:
                    description: 'Scales down the update of an embedding row whose
                      value occurs in more than this fraction of a batch: at twice
                      the fraction, the update is halved. Such rows, like those of
                      numeric fields, move all scores at once. 0 turns it off.'
                    maximum: 1
                    minimum: 0
                    type: number
                  lanes:
                    description: The number of slices that each batch is divided into.
                      One worker computes each slice, so workers beyond this number
                      stay idle. Lanes fix the order in which gradients are summed,
                      so changing their number changes the model. A power of two works
                      best.
                    maximum: 256
                    minimum: 1
                    type: integer
                  linear_prior:
                    description: The L2 penalty of the first-order weights, beside
                      the sum of all records' losses. It sets the default of `linear_weight_decay`,
                      and unlike that stays right as the data grow. Lower it if ids
                      with few records differ much.
                    maximum: 1048576
                    minimum: 0
                    type: number
                  linear_rate_factor:
                    description: Multiplies the learning rate of the first-order weights,
                      which cannot overfit as embeddings can. 0 stands for 1.
                    maximum: 100
                    minimum: 0
                    type: number
                  linear_weight_decay:
                    description: The weight decay of the first-order weights, where
                      it differs from `optimizer.weight_decay`.
                    maximum: 1048576
                    minimum: 0
                    type: number
                  listwise:
                    description: 'The weight of a listwise term in the loss: the cross
                      entropy of a softmax over the consecutive records of a group,
                      beside the pointwise loss of weight 1. It needs `spec.data.group`,
                      and a first label that is binary.'
                    maximum: 100
                    minimum: 0
                    type: number
                  mode:
                    description: '`sync` waits for all lanes of a step, and trains
                      a bit-identical model on every run and cluster. `async` applies
                      each lane as soon as it is ready, still exactly once, so two
                      runs give different models. `async` is faster when workers differ
                      greatly in speed, and slower otherwise, because the servers
                      then make one update per lane instead of one per step.'
                    enum:
                    - sync
                    - async
                    type: string
                  monitor:
                    description: How often the model is validated, and what counts
                      as an improvement for `early_stopping`, `plateau` and `restore_best`.
                      Requires validation data.
                    properties:
                      metric:
                        description: 'The validation metric: auc, log_loss, gauc (the
                          mean AUC over the groups of spec.data.group that contain
                          both labels, weighted by group size), rmse (the root mean
                          squared error of a regression), mae (its mean absolute error),
                          accuracy (of a multiclass task), recall (how often a retrieval
                          task has the right item among its first k), ndcg (the same,
                          discounted by its rank; for other tasks, the NDCG@10 within
                          the groups of spec.data.group), or auc-log_loss (the AUC
                          minus the log loss).'
                        enum:
                        - auc
                        - log_loss
                        - gauc
                        - rmse
                        - mae
                        - accuracy
                        - recall
                        - ndcg
                        - auc-log_loss
                        type: string
                      min_delta:
                        description: The margin by which a validation must beat the
                          best one so far to count as an improvement.
                        maximum: 1
                        minimum: 0
                        type: number
                      min_epochs:
                        description: Validations without improvement are ignored until
                          this many epochs are complete. Use it for models that start
                          slowly.
                        maximum: 10000
                        minimum: 0
                        type: integer
                      per_epoch:
                        description: The number of evenly spaced validations per epoch.
                          The last one is at the end of the epoch.
                        maximum: 1000
                        minimum: 1
                        type: integer
                      records:
                        description: The most records that a validation during training
                          scores. A larger split is sampled in blocks of 16,384 records,
                          and scored as a whole once training has ended. 0 scores
                          all of it every time.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      task:
                        description: The task whose metric is monitored.
                        type: string
                    type: object
                  new_row_boost:
                    description: Makes new ids learn quickly despite a low learning
                      rate. Updates 2 to 16 of a new embedding row are multiplied
                      by this factor. Rows that come from an earlier model are not
                      boosted. 0 turns it off.
                    maximum: 1000
                    minimum: 0
                    type: number
                  noise_scale:
                    description: Lowers the learning rate of layers with noisy gradients;
                      0 turns this off. Let H be a layer's mean gradient variance
                      across the lanes of a step, and a = scale / sqrt(scale^2 + H).
                      The layer's learning rate is multiplied by sqrt(a / max a).
                      A layer is a dense tensor or one column of an embedding table.
                    minimum: 0
                    type: number
                  optimizer:
                    description: The optimizer of the embedding tables. If it is not
                      LAMB and there is no `dense_optimizer`, its settings hold for
                      the network too. A setting that only some optimizers have lists
                      them in parentheses. See optimizers.
                    properties:
                      accumulator:
                        description: The initial value of the accumulated squared
                          gradients (adagrad, row_adagrad, ftrl).
                        type: number
                      average_steps:
                        description: Filled in by fathom for `spec.train.average_weights`.
                          It is the number of steps in an epoch.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      average_stops:
                        description: Filled in by fathom, like `average_steps`. It
                          is the number of validations in an epoch.
                        maximum: 1000
                        minimum: 0
                        type: integer
                      beta1:
                        description: The decay rate of the moving average of gradients
                          (lamb, adam, adamw, cowclip).
                        type: number
                      beta2:
                        description: The decay rate of the moving average of squared
                          gradients (lamb, adam, adamw, cowclip).
                        type: number
                      clip_floor:
                        description: A lower bound on the row norm in that clipping
                          threshold; it is multiplied by the square root of the embedding
                          dimension (cowclip).
                        type: number
                      clip_ratio:
                        description: Clips the gradient norm of a row to this multiple
                          of the row's own norm, times the number of occurrences of
                          its value in the batch (cowclip).
                        type: number
                      convention:
                        description: 'Which implementation of LAMB to match: TensorFlow
                          Addons (`tfa`) or NVIDIA Apex (`apex`), in which the trust
                          ratio is 1 if there is no weight decay (lamb).'
                        enum:
                        - tfa
                        - apex
                        type: string
                      coupled:
                        description: Adds the weight decay to the gradient, as L2
                          regularization, instead of to the update (lamb).
                        type: boolean
                      decay_rate:
                        description: The factor of the `step` schedule, at most 1.
                        type: number
                      decay_steps:
                        description: The length of the `cosine` and `linear` schedules,
                          or the interval of the `step` schedule, in steps.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      epsilon:
                        description: A small constant in the denominator of the update,
                          for numerical stability. It is added to the root of the
                          squared gradients, or for lars to the gradient norm.
                        type: number
                      every_row:
                        description: Updates every row of a table at every step, as
                          a dense optimizer would, so that weight decay and momentum
                          also act on rows that are not in the batch (all except ftrl).
                          Otherwise only the rows in the batch are updated.
                        type: boolean
                      exclude_vectors:
                        description: Exempts biases and normalization scales from
                          weight decay, and fixes their trust ratio at 1 (lamb and
                          lars, dense parameters only).
                        type: boolean
                      granularity:
                        description: 'Which embedding weights share one trust ratio
                          (lamb, lars): those of one `row`, or those of all rows in
                          the batch that belong to one `field` or one `table`. `field`
                          requires `spec.embedding.tables: per_field`. Embeddings
                          and linear weights have separate ratios, as does each dense
                          tensor.'
                        enum:
                        - row
                        - field
                        - table
                        type: string
                      l1:
                        description: The L1 penalty, which sets weights with little
                          evidence to exactly zero (ftrl).
                        type: number
                      learning_rate:
                        description: The learning rate.
                        type: number
                      least_rate:
                        description: The final learning rate of the `cosine` and `linear`
                          schedules, as a fraction of the initial one.
                        type: number
                      look_ahead:
                        description: Corrects for stale gradients by keeping the weights
                          this many steps ahead along the momentum (lamb, adam, adamw).
                        maximum: 64
                        minimum: 0
                        type: number
                      momentum:
                        description: The momentum (sgd, lars).
                        type: number
                      name:
                        description: 'The optimization algorithm: lamb (Adam with
                          layer-wise learning rates, for large batches), lars (SGD
                          with momentum and layer-wise learning rates), adam, adamw
                          (Adam with decoupled weight decay), cowclip (Adam with per-row
                          gradient clipping, for large batches; embeddings only),
                          sgd, adagrad, row_adagrad (AdaGrad with one accumulator
                          per row; embeddings only) or ftrl.'
                        enum:
                        - lamb
                        - lars
                        - adam
                        - adamw
                        - cowclip
                        - sgd
                        - adagrad
                        - row_adagrad
                        - ftrl
                        type: string
                      nesterov:
                        description: Uses Nesterov momentum (sgd).
                        type: boolean
                      row_wise:
                        description: Keeps one second moment for each embedding instead
                          of one for each of its weights, which saves nearly a third
                          of a row on the servers (lamb, adam, adamw).
                        type: boolean
                      schedule:
                        description: The learning rate schedule after the warm-up.
                          `step` multiplies the rate by `decay_rate` every `decay_steps`.
                          `cosine` and `linear` lower it over `decay_steps` to `least_rate`
                          times its initial value. Reductions by `spec.train.plateau`
                          apply on top.
                        enum:
                        - constant
                        - step
                        - cosine
                        - linear
                        type: string
                      since:
                        description: Filled in by fathom in a warm start. It is the
                          step count of the earlier model, from which the warm-up
                          and the schedule start counting.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      smoothing:
                        description: The beta term of the per-coordinate learning
                          rate (ftrl).
                        type: number
                      sum_gradients:
                        description: Adds the whole gradient to its moving average
                          instead of 1 - beta1 times the gradient, as Apex does with
                          gradient averaging turned off (lamb).
                        type: boolean
                      trust_coefficient:
                        description: The norm of an update relative to the norm of
                          the weights (lars).
                        type: number
                      trust_floor:
                        description: A lower bound on the weight norm in the trust
                          ratio, so that rows with small weights keep learning (lamb,
                          lars).
                        type: number
                      trust_max:
                        description: An upper bound on the trust ratio; 0 means no
                          bound (lamb, lars).
                        type: number
                      trust_min:
                        description: A lower bound on the trust ratio (lamb, lars).
                        type: number
                      version:
                        description: The version of the optimizer's arithmetic. Version
                          2 sets tiny numbers to zero, and lets lamb, adam and adamw
                          catch up on a row's missed steps in closed form. Version
                          1 replays those steps exactly, which is much slower for
                          large tables. Version 3 is only for lamb on embeddings,
                          and keeps two numbers for each row.
                        maximum: 3
                        minimum: 0
                        type: integer
                      warm:
                        description: Makes ftrl start each update from the current
                          weights instead of deriving them from its own state, so
                          that a change of the learning rate does not rescale them
                          (ftrl).
                        type: boolean
                      warmup_steps:
                        description: The number of steps over which the learning rate
                          rises linearly from 0.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      weight_decay:
                        description: The weight decay. lamb and adamw add this fraction
                          of each weight to its update (decoupled decay). The other
                          optimizers add it to the gradient; for ftrl it is the L2
                          penalty.
                        type: number
                    type: object
                  pipeline_depth:
                    description: Overlaps computation with communication. With depth
                      k, the gradients of step s are computed from the parameters
                      after step s-1-k. 0 is plain synchronous training. Changing
                      it changes the model.
                    maximum: 8
                    minimum: 0
                    type: integer
                  plateau:
                    description: Reduces all learning rates when the validation metric
                      stops improving. Write `{}` to turn it on with its defaults.
                    properties:
                      factor:
                        description: The factor by which the learning rates are multiplied
                          at each reduction.
                        maximum: 1
                        minimum: 0
                        type: number
                      least:
                        description: The learning rates are never reduced below this
                          fraction of their original values.
                        maximum: 1
                        minimum: 0
                        type: number
                      patience:
                        description: The number of consecutive validations without
                          improvement before each reduction.
                        maximum: 10000
                        minimum: 1
                        type: integer
                    type: object
                  positive_weight:
                    description: The loss weight of positive records; negative records
                      have weight 1. It is multiplied by `spec.data.weight`. A value
                      above 1 makes the model predict more than the true rate of positives.
                    maximum: 1048576
                    minimum: 0
                    type: number
                  restore_best:
                    description: Tests and exports the model of the best validation
                      instead of the last model. Requires `spec.checkpoint.dir`, which
                      `fathom run` sets. In a search, it applies to the final retraining.
                    type: boolean
                  scale_rule:
                    description: |-
                      Rescales hyperparameters that were tuned for `base_batch_size` to `batch_size`, which is k times as large.
                      `linear`: multiplies the learning rates by k.
                      `lamb`: multiplies them by the square root of k.
                      `cowclip`: multiplies the embeddings' weight decay by k and the network's learning rate by the square root of k; requires the optimizer `cowclip`.
                      Every rule divides `decay_steps` by k, and every rule except `lamb` also divides `warmup_steps`.
                    enum:
                    - none
                    - linear
                    - lamb
                    - cowclip
                    type: string
                  seed:
                    description: The random seed for shuffling, weight initialization
                      and dropout.
                    minimum: 0
                    type: integer
                  seeds:
                    description: Trains the job once for each of up to 100 seeds,
                      under the names NAME-seed-N, and reports the mean and standard
                      deviation of the metrics.
                    items:
                      minimum: 0
                      type: integer
                    type: array
                  settled_rate_factor:
                    description: In a warm start, the learning rate of an embedding
                      row falls as the row gets more updates, down to this share of
                      the job's rate. With 1, all rows have the full rate. It has
                      no effect on a training from scratch.
                    maximum: 1
                    minimum: 0
                    type: number
                  staleness:
                    description: The number of steps by which a lane may run ahead
                      of the slowest lane (`async` mode).
                    maximum: 64
                    minimum: 0
                    type: integer
                  state_precision:
                    description: 'The format in which the parameter servers store
                      embeddings and their optimizer state, with deterministic stochastic
                      rounding. With `optimizer.every_row`, `bf16` and `int8` need
                      lamb, adam or adamw with `version: 2`.'
                    enum:
                    - f32
                    - bf16
                    - int8
                    type: string
                  transfer:
                    description: The precision in which the network's matrices and
                      their gradients are sent during training. `bf16` halves their
                      network traffic and their size in the Raft logs. `bf16-rows`
                      also rounds the summed gradients of embedding rows, which nearly
                      halves the rest of the logs, except in a dimension search. The
                      model differs slightly from that of `f32`, and is still bit-identical
                      on every cluster. The servers keep float32 weights, which evaluation
                      and export use.
                    enum:
                    - f32
                    - bf16
                    - bf16-rows
                    type: string
                type: object
              updates:
                description: Keeps a model that is updated for years small and accurate.
                  It has no effect on a first training. Write `{}` to turn it on with
                  its defaults. See the steady state.
                properties:
                  calendar:
                    description: Relates the steps of a model to the time of its records.
                      fathom fills it in.
                    properties:
                      age:
                        description: The seconds that the records of all updates span.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      counted:
                        description: Whether `age` and `newest` include the records
                          of this update.
                        type: boolean
                      evict_before:
                        description: This update evicts the rows that were last seen
                          before this step.
                        minimum: 0
                        type: integer
                      fade:
                        description: This update multiplies the counts of statistics
                          by this factor.
                        type: number
                      marks:
                        description: Where some earlier updates began, oldest first.
                        items:
                          description: The beginning of one update.
                          properties:
                            age:
                              description: The age at that point.
                              maximum: 1099511627776
                              minimum: 0
                              type: integer
                            step:
                              description: The number of steps at that point.
                              minimum: 0
                              type: integer
                          type: object
                        type: array
                      newest:
                        description: The Unix time of the newest records.
                        maximum: 1099511627776
                        minimum: 0
                        type: integer
                      of:
                        description: The hash of the model that this update continues.
                        type: string
                      replaced_steps:
                        description: The steps that the marks had in the model of
                          `spec.from.replaces`.
                        items:
                          minimum: 0
                          type: integer
                        type: array
                    type: object
                  expire_days:
                    description: Evicts a row once its value has not occurred for
                      this many days of records, and lets the counts of statistics
                      fade. 0 keeps everything.
                    maximum: 36500
                    minimum: 0
                    type: integer
                  expire_files:
                    description: A row stays for at least this many training files,
                      however much time they span. A pattern counts as one file, except
                      in a follower.
                    maximum: 1000000
                    minimum: 0
                    type: integer
                  retrain_share:
                    description: A follower trains a model from scratch whenever this
                      share of its recent data is newer than the last such training.
                      0 turns that off.
                    maximum: 1
                    minimum: 0
                    type: number
                  time_column:
                    description: The column with the time of a record, as a date or
                      a Unix time.
                    type: string
                type: object
            required:
            - data
            type: object
          status:
            default:
              observedGeneration: -1
            description: The state of the job, as the operator has last seen it.
            properties:
              accepted:
                description: The job file in effect, with the operator's defaults.
                type: string
              acceptedGeneration:
                description: The newest generation that has passed all checks.
                type: integer
              appliedGeneration:
                description: The newest generation that was rolled out.
                type: integer
              clusterRemoved:
                description: The operator has removed the job's pods.
                type: boolean
              conditions:
                description: Accepted, Ready, Reconciling, Stalled, Serving, Suspended,
                  Complete and Failed.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    observedGeneration:
                      type: integer
                    reason:
                      type: string
                    status:
                      type: string
                    type:
                      type: string
                  type: object
                type: array
              defaultImage:
                description: The image that the job has unless it names one.
                type: string
              formed:
                description: The job's cluster has been in service, so that a missing
                  majority is a loss.
                type: boolean
              guesses:
                description: What fathom has guessed from the data for a short job.
                properties:
                  data:
                    description: The digest of the spec.data that they were made for.
                    type: string
                  job:
                    description: The proposed job, as fathom init would write it.
                    type: string
                type: object
              layout:
                description: Whether the job runs as a cluster, or in one pod.
                type: string
              message:
                description: What the job does or waits for, or why it has failed.
                type: string
              model:
                description: The URL of the newest published model.
                type: string
              modelHash:
                description: The hash of the trained model, as fathom run prints it.
                type: string
              nextTraining:
                description: When spec.launch.schedule has the job trained again.
                format: date-time
                type: string
              observedGeneration:
                description: The newest generation that the operator has accepted
                  or refused.
                type: integer
              phase:
                description: Invalid, Starting, Training, Searching, Publishing, Following,
                  Upgrading, Suspended, Waiting, Recovering, Complete or Failed.
                type: string
              progress:
                description: The share of the steps that are done, or a follower's
                  number of files.
                type: string
              reason:
                description: 'Why the job has failed: CannotStart, JobFailed, HeldBack,
                  DeadlineExceeded, TooManyRestarts or NameTaken.'
                type: string
              restarts:
                description: The restarts and recoveries since the last edit or published
                  model.
                type: integer
              score:
                description: The newest value of the job's main metric, with its split.
                type: string
              serving:
                description: The inference servers of spec.launch.serve.
                properties:
                  ready:
                    description: How many servers are ready, and how many are wanted.
                    type: string
                  url:
                    description: Where pods of the cluster send their requests.
                    type: string
                  version:
                    description: The version of the model that answers. There are
                      several while the servers change it.
                    type: string
                type: object
              startTime:
                description: When the job was started or last resumed.
                format: date-time
                type: string
              warnings:
                description: What may need attention, such as a lost node.
                items:
                  type: string
                type: array
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
