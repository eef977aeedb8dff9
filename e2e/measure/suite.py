"""The data sets of the quality suite, and how their predictions are scored. e2e/measure/README.md says where the real ones come from."""

import subprocess
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import generated
import numpy as np
import pandas as pd
from sklearn import datasets, metrics

ROOT = Path(__file__).resolve().parents[2]
SPLITS = ("train", "valid", "test")
BINARY, CLASSES, REGRESSION = "binary", "classes", "regression"
# The power of the Tweedie deviance, which is fathom's default.
POWER = 1.5
Splits = dict[str, pd.DataFrame]


@dataclass
class Places:
    """Where the program and the data are. Prepared files are kept in `cache`."""

    fathom: str
    data: list[Path]
    cache: Path

    def find(self, name: str) -> Path:
        for folder in self.data:
            if (folder / name).exists():
                return folder / name
        raise SystemExit(f"no folder of --data has {name}: see e2e/measure/README.md, or choose other sets with --sets")


Source = Callable[[Places], Splits]


def read(file: Path) -> pd.DataFrame:
    if file.suffix == ".parquet":
        return pd.read_parquet(file)
    return pd.read_csv(file, dtype=str, keep_default_na=False)


def _cut(table: pd.DataFrame, valid: int, test: int) -> Splits:
    parts = table[valid + test :], table[test : valid + test], table[:test]
    return {split: part for split, part in zip(SPLITS, parts, strict=True) if len(part)}


def _shuffled(table: pd.DataFrame, valid: float, test: float) -> Splits:
    return _cut(table.sample(frac=1, random_state=1), round(valid * len(table)), round(test * len(table)))


def files(pattern: str) -> Source:
    return lambda places: {split: read(places.find(pattern.format(split))) for split in SPLITS}


def ratings(pattern: str) -> Source:
    """A rating of 4 or 5 is a positive."""

    def labelled(part: pd.DataFrame) -> pd.DataFrame:
        return part.assign(label=(pd.to_numeric(part["rating"]) >= 4).astype(int)).drop(columns="rating")

    return lambda places: {split: labelled(part) for split, part in files(pattern)(places).items()}


def table(name: str) -> Source:
    return files(f"tables/{name}/{{}}.csv.gz")


def in_thousands(source: Source, label: str) -> Source:
    return lambda places: {split: part.assign(**{label: pd.to_numeric(part[label]) / 1000}) for split, part in source(places).items()}


def one_file(name: str) -> Source:
    return lambda places: _shuffled(read(places.find(name)), 0.1, 0.2)


def texts(name: str, text: str, label: str, others: str = "") -> Source:
    """Take the sentences of a file and some other columns, and number the classes."""

    def source(places: Places) -> Splits:
        file = read(places.find(name)).drop_duplicates(text)
        return _shuffled(file[others.split()].assign(text=file[text], label=file[label].factorize(sort=True)[0]), 0.1, 0.2)

    return source


def bundled(name: str) -> Source:
    """A small table of scikit-learn. It has no validation split, so each program holds out its own."""
    return lambda _: _shuffled(getattr(datasets, f"load_{name}")(as_frame=True).frame, 0, 0.3)


def drawn(make: Callable[[generated.Random, int], pd.DataFrame], train: int, valid: int, test: int) -> Source:
    return lambda _: _cut(make(np.random.default_rng(1), train + valid + test), valid, test)


def oldest_first(source: Source) -> Source:
    return lambda places: {split: part[::-1] for split, part in source(places).items()}


def movielens_days(places: Places) -> Splits:
    """The last of twenty periods is the test split. Each program holds out its own validation records."""
    *earlier, last = (read(places.find(f"movielens-days/part-{number:02}.csv")) for number in range(20))
    return {"train": pd.concat(earlier), "test": last}


def _in_order(table: pd.DataFrame, place: pd.Series) -> Splits:
    """`place` runs from 0 for the oldest record to 1 for the newest. The shares are those of the tables that are split at random."""
    return {"train": table[place <= 0.7], "valid": table[(place > 0.7) & (place <= 0.8)], "test": table[place > 0.8]}


def _by_time(table: pd.DataFrame, clock: str) -> Splits:
    table = table.sort_values(clock, kind="stable")
    return _in_order(table, table[clock].rank(pct=True))


def talkingdata(places: Places) -> Splits:
    """Clicks on ads, of which a few led to the download of an app."""
    clicks = read(places.find("talkingdata/train_sample.csv"))
    return _by_time(clicks.assign(click_time=pd.to_datetime(clicks["click_time"])), "click_time")


def bitcoin(places: Places) -> Splits:
    """Traders rate each other from -10 to 10. A rating above 0 is a positive."""
    rated = pd.read_csv(places.find("soc-sign-bitcoinotc.csv"), names=["source", "target", "rating", "time"])
    return _by_time(rated.assign(label=(rated["rating"] > 0).astype(int)).drop(columns="rating"), "time")


def yelp(places: Places) -> Splits:
    """Ratings of businesses, without times. A rating of 4 or 5 is a positive."""

    def relation(name: str, *columns: str) -> pd.DataFrame:
        return pd.read_csv(places.find(f"Yelp/{name}.dat"), sep="\t", names=columns, dtype=str)

    rated = relation("user_business", "user", "business", "rating")
    for name in "city", "category":
        values = relation(f"business_{name}", "business", name, "weight").groupby("business")[name].agg("|".join)
        rated[name] = rated["business"].map(values)
    return _shuffled(rated.assign(label=(rated["rating"].astype(int) >= 4).astype(int)).drop(columns="rating"), 0.1, 0.2)


def answers(folder: str) -> Source:
    """Students' answers to exercises. They have no times, so each student's are split in the order in which they were given."""

    def source(places: Places) -> Splits:
        parts = [pd.read_csv(places.find(f"{folder}/preprocessed_data_{part}.csv"), sep="\t") for part in ("train", "test")]
        given = pd.concat(parts, ignore_index=True)
        return _in_order(given, given.groupby("user_id")["timestamp"].rank(method="first", pct=True))

    return source


def news(places: Places) -> Splits:
    """The articles that were in view on a news site, and whether the reader clicked them."""
    lists = pd.concat(pd.read_parquet(places.find(f"ebnerd_demo/{week}/behaviors.parquet")) for week in ("train", "validation"))
    shown = lists.assign(shown=lists["article_ids_inview"].map(len)).explode("article_ids_inview", ignore_index=True)
    clicked = [int(item in clicks) for item, clicks in zip(shown["article_ids_inview"], shown["article_ids_clicked"], strict=True)]
    records = shown[["impression_time", "user_id", "article_ids_inview", "device_type", "shown"]].assign(label=clicked)
    records = records.rename(columns={"impression_time": "time", "article_ids_inview": "article_id"})
    return _by_time(records.sample(frac=1, random_state=1), "time")


def algebra(places: Places) -> Splits:
    """Students' steps in algebra problems. Most steps occur only once or twice."""
    return _shuffled(pd.read_csv(places.find("algebra05/preprocessed_data_test.csv"), sep="\t"), 0.1, 0.1)


def criteo_shaped(places: Places) -> Splits:
    with tempfile.TemporaryDirectory() as folder:
        sizes = ["--train-rows=1500000", "--valid-rows=100000", "--test-rows=100000", "--vocabulary=10000000"]
        subprocess.run([places.fathom, "data", "synth", f"{folder}/data", *sizes], check=True, capture_output=True)
        return {split: read(Path(folder, "data", f"{split}.csv")) for split in SPLITS}


@dataclass
class DataSet:
    name: str
    source: Source
    label: str = "label"
    task: str = BINARY
    positive: str = "1"
    # A regular expression for the columns of numbers that are categories. Only the peers are told.
    ids: str = ""
    # Columns that leak the label or number the records.
    drop: str = ""
    # The flag that answers the question of fathom init, if it has one. It keeps the column, which the peers read too.
    answer: str = ""
    suffix: str = "csv"
    # In a set that is split by time, the column with the time, and an id of which later records have new values.
    clock: str = ""
    newcomers: str = ""
    # The only edit that a job ever gets.
    one_pass: bool = False
    # The worst score that the quick check accepts.
    floor: float | None = None
    # A regression on a skewed amount is trained and scored by the Tweedie deviance.
    amount: bool = False

    def prepare(self, places: Places) -> dict[str, Path]:
        """Write the splits, unless they are there, and return their files."""
        folder = places.cache / self.name
        if not folder.exists():
            splits = self.source(places)
            places.cache.mkdir(parents=True, exist_ok=True)
            partial = Path(tempfile.mkdtemp(dir=places.cache))
            if generated.TRUTH in splits["test"]:
                np.save(partial / "truth.npy", splits["test"][generated.TRUTH])
            for split, part in splits.items():
                kept = part.drop(columns=self.drop.split()).drop(columns=generated.TRUTH, errors="ignore")
                getattr(kept, f"to_{self.suffix}")(partial / f"{split}.{self.suffix}", index=False)
            partial.rename(folder)
        return {split: file for split in SPLITS if (file := folder / f"{split}.{self.suffix}").exists()}

    def labels(self, part: pd.DataFrame) -> np.ndarray:
        if self.task == BINARY:
            return np.asarray(part[self.label].astype(str).str.strip() == self.positive, dtype=int)
        return np.asarray(pd.to_numeric(part[self.label]))

    def score(self, y: np.ndarray, p: np.ndarray) -> dict[str, float]:
        """The score is the AUC of a binary label, and otherwise the loss. Classes are in ascending order."""
        if self.task == BINARY:
            return {"score": metrics.roc_auc_score(y, p), "loss": metrics.log_loss(y, p)}
        if self.amount:
            return dict.fromkeys(("score", "loss"), metrics.mean_tweedie_deviance(y, p, power=POWER))
        if self.task == REGRESSION:
            return dict.fromkeys(("score", "loss"), metrics.root_mean_squared_error(y, p))
        loss = metrics.log_loss(y, p / p.sum(1, keepdims=True))
        return {"score": loss, "loss": loss, "accuracy": metrics.accuracy_score(y, np.unique(y)[p.argmax(1)])}

    def score_apart(self, files: dict[str, Path], p: np.ndarray) -> dict[str, float]:
        """Score the test split, and in a set with a clock also its records with known and with unknown ids."""
        test = read(files["test"])
        y = self.labels(test)
        if not self.clock:
            return self.score(y, p)
        given = pd.concat(read(file)[self.newcomers] for split, file in files.items() if split != "test")
        known = np.asarray(test[self.newcomers].isin(given))
        return self.score(y, p) | {
            "unknown_share": 1 - known.mean(),
            "known": metrics.roc_auc_score(y[known], p[known]),
            "unknown": metrics.roc_auc_score(y[~known], p[~known]),
        }

    @property
    def metric(self) -> str:
        if self.amount:
            return "deviance"
        return {BINARY: "AUC", CLASSES: "log loss", REGRESSION: "RMSE"}[self.task]


# The defaults are chosen on these.
TUNING = [
    DataSet("iris", bundled("iris"), "target", CLASSES, floor=0.3),
    DataSet("cancer", bundled("breast_cancer"), "target"),
    DataSet("prices", drawn(generated.prices, 1000, 0, 10_000), task=REGRESSION, ids="district", floor=16.5),
    DataSet("movie-reviews", texts("movie_review.csv", "review", "sentiment")),
    DataSet("forest", table("forest"), "Cover_Type", CLASSES, drop="Id"),
    DataSet("airline-tweets", texts("Tweets.csv", "text", "airline_sentiment", "airline name tweet_location user_timezone"), task=CLASSES),
    DataSet("california", files("california/{}.parquet"), "value", REGRESSION),
    DataSet("wide", drawn(generated.wide, 20_000, 4000, 10_000), ids="user|item", floor=0.8),
    DataSet("amazon", table("amazon_access"), "ACTION", ids=".*"),
    DataSet("tastes", drawn(generated.tastes, 25_000, 5000, 20_000), ids=".*", floor=0.77),
    DataSet("adult", table("adult"), "income", positive=">50K"),
    DataSet(
        "capital-gain",
        in_thousands(table("adult"), "capital_gain"),
        "capital_gain",
        REGRESSION,
        drop="income",
        answer="--type=capital_loss=numeric",
        amount=True,
    ),
    DataSet("bank", table("bank"), "y", positive="yes"),
    DataSet("flights", table("flights"), "dep_delayed_15min", positive="Y"),
    DataSet("movielens", files("movielens-small/{}.csv"), ids=".*Id"),
    DataSet(
        "hotel",
        table("hotel"),
        "is_canceled",
        ids="agent|company",
        drop="reservation_status reservation_status_date",
        answer="--type=required_car_parking_spaces=numeric",
    ),
    DataSet("rare", drawn(generated.rare, 100_000, 40_000, 200_000), ids=".*", floor=0.735),
    DataSet(
        "kuairand",
        files("kuairand/rank-{}.parquet"),
        ids="user|item|author|category|tab|activity",
        drop="click long_view like play_ms",
        suffix="parquet",
        clock="time",
        newcomers="user",
    ),
    DataSet(
        "watch-time",
        in_thousands(files("kuairand/rank-{}.parquet"), "play_ms"),
        "play_ms",
        REGRESSION,
        ids="user|item|author|category|tab|activity",
        drop="label click long_view like hist_item hist_category",
        suffix="parquet",
        amount=True,
    ),
    DataSet("ads", oldest_first(drawn(generated.ads, 87_000, 0, 3000)), ids="user|ad|topic|site", clock="time", newcomers="ad", floor=0.7),
    DataSet("movielens-time", movielens_days, ids=".*Id", clock="timestamp", newcomers="userId"),
    DataSet("ratings", ratings("ratings-by-time/{}.csv"), ids=".*_id|brand", clock="timestamp", newcomers="user_id"),
    DataSet("assistments", answers("assistments09"), "correct", ids=".*", drop="timestamp"),
    DataSet("algebra", algebra, "correct", ids=".*", drop="timestamp"),
    DataSet("news", news, ids=".*_id|device_type", clock="time", newcomers="article_id"),
    DataSet("frappe", files("frappe/{}.csv"), ids=".*"),
    DataSet("anime", files("anime/{}.csv"), ids="user|anime"),
    DataSet("movielens-1m", ratings("movielens-1m/{}.parquet"), ids=".*_id|occupation|zip_code"),
    DataSet("criteo-shaped", criteo_shaped, ids="c.*", one_pass=True),
]

# Real logs with ids, for which fathom is made. Their splits were fixed before any score was known.
HELD_OUT_LOGS = [
    DataSet("bitcoin", bitcoin, ids="source|target", clock="time", newcomers="target"),
    DataSet("talkingdata", talkingdata, "is_attributed", ids="ip|app|device|os|channel", drop="attributed_time"),
    DataSet("lastfm", files("lastfm/rank-{}.parquet"), ids=".*", suffix="parquet"),
    DataSet("yelp", yelp, ids=".*"),
    DataSet("statics", answers("statics"), "correct", ids=".*", drop="timestamp"),
]

# These only report. Look at them when a change is finished, and never to choose between changes.
HELD_OUT = [
    DataSet("wine", bundled("wine"), "target", CLASSES),
    DataSet("diabetes", bundled("diabetes"), "target", REGRESSION),
    DataSet("digits", bundled("digits"), "target", CLASSES),
    DataSet("food-reviews", texts("small_fine_foods.csv", "review", "score")),
    DataSet("offensive-tweets", texts("labeled_data.csv", "tweet", "class"), task=CLASSES),
    DataSet("shoppers", one_file("online_shoppers_intention.csv"), "Revenue", ids="Oper.*|Browser|Region|Traffic.*"),
    DataSet("job-change", one_file("aug_train.csv"), "target", positive="1.0", drop="enrollee_id"),
    DataSet("credit", one_file("UCI_Credit_Card.csv"), "default_payment_next_month", ids="SEX|EDUCATION|MARRIAGE", drop="ID"),
    *HELD_OUT_LOGS,
    DataSet("clicks", drawn(generated.clicks, 10_000_000, 100_000, 200_000), ids=".*", suffix="parquet"),
]

ALL = {one.name: one for one in TUNING + HELD_OUT}
GROUPS = {"all": TUNING + HELD_OUT, "tuning": TUNING, "held-out": HELD_OUT, "quick": [one for one in TUNING if one.floor]}
GROUPS["time"] = [one for one in GROUPS["all"] if one.clock]
