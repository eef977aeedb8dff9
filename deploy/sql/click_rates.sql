-- Joins the lists or the scores that fathom serve has logged with the events that it has taken. It is written for DuckDB, and reads
--   shown:  the files of --log-requests, with the user in user_id and the item in item
--   events: user_id, item, time and request_id, with only the actions that count as a click
-- docs/shop.md has an example.

-- A click belongs to the list that it names, or else to the last one that showed the item to its user in the 30 minutes before.
CREATE VIEW clicks AS
SELECT request_id::VARCHAR AS request, item FROM events WHERE request_id <> ''
UNION
SELECT shown.fathom_request, shown.item
FROM (FROM events WHERE coalesce(request_id, '') = '') AS unnamed
ASOF JOIN shown ON unnamed.user_id = shown.user_id AND unnamed.item = shown.item AND unnamed.time >= shown.fathom_time
WHERE unnamed.time <= shown.fathom_time + INTERVAL 30 MINUTE;

-- These are the training records of a ranker.
CREATE VIEW labelled AS
SELECT shown.*, (clicks.item IS NOT NULL)::INTEGER AS label
FROM (SELECT COLUMNS(c -> lower(c) <> 'label') FROM shown) AS shown -- a catalog may have such a column
LEFT JOIN clicks ON clicks.request = shown.fathom_request AND clicks.item = shown.item;

-- The 95 % interval takes users as independent, and not their lists. A guest counts as one user for each request.
-- With --split, the column version has the arm, whose number changes with every update.
CREATE VIEW click_rates AS
WITH users AS (
  SELECT coalesce(fathom_arm, fathom_version) AS version, count(*) AS shown, sum(label) AS clicks
  -- The empty union adds these columns to the logs that lack one: those of older servers, and those of requests for scores.
  FROM (FROM labelled UNION ALL BY NAME SELECT NULL::VARCHAR AS fathom_arm, NULL::VARCHAR AS fathom_version WHERE false)
  GROUP BY coalesce(fathom_arm, fathom_version), coalesce(user_id, fathom_request)
), rates AS (
  SELECT *, sum(clicks) OVER own / sum(shown) OVER own AS rate FROM users WINDOW own AS (PARTITION BY version)
), totals AS (
  SELECT version, count(*) AS users, sum(shown) AS shown, sum(clicks) AS clicks, any_value(rate) AS click_rate,
    1.96 * sqrt(sum(pow(clicks - rate * shown, 2))) / sum(shown) AS margin
  FROM rates GROUP BY version
)
SELECT * EXCLUDE (margin), click_rate - margin AS low, click_rate + margin AS high FROM totals ORDER BY version;
