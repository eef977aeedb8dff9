-- Training records with histories, from a table events(user_id, item, time). The time is in seconds.
-- docs/histories.md explains each step.

CREATE VIEW items AS
SELECT item, min(time) AS first_time, row_number() OVER (ORDER BY item) - 1 AS number
FROM events GROUP BY item;

-- rank() counts only strictly earlier events, so those of one basket do not see each other.
-- A hash orders each basket, so that cutting it favors no ids.
CREATE VIEW positives AS
WITH users AS (
  SELECT user_id, list(item ORDER BY time, hash(concat(user_id, '/', item))) AS all_items, list(time ORDER BY time) AS all_times
  FROM events GROUP BY user_id
), counted AS (
  SELECT user_id, item, time, rank() OVER (PARTITION BY user_id ORDER BY time) - 1 AS earlier FROM events
)
SELECT user_id, item, time,
  all_items[greatest(1, earlier - 49):earlier] AS hist_item,
  [time - t FOR t IN all_times[greatest(1, earlier - 49):earlier]] AS hist_age
FROM counted JOIN users USING (user_id);

-- One random item for each event. It is dropped if it did not exist yet, or if the user has had it by then.
-- The number is drawn before the join, which otherwise compares every event with every item.
CREATE VIEW negatives AS
WITH drawn AS (
  SELECT *, (hash(concat(user_id, '/', item, '/', time)) >> 1)::BIGINT % (SELECT count(*) FROM items) AS number FROM positives
)
SELECT p.user_id, i.item, p.time, p.hist_item, p.hist_age
FROM drawn p JOIN items i ON i.number = p.number
ANTI JOIN events e ON e.user_id = p.user_id AND e.item = i.item AND e.time <= p.time
WHERE i.first_time <= p.time;

CREATE VIEW records AS
SELECT 1 AS label, * FROM positives UNION ALL SELECT 0, * FROM negatives;
