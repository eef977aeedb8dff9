"""The table of ranking: the job of init --group orders the records of later groups, beside boosted trees with ranking losses."""

import json
from collections.abc import Callable, Iterator
from statistics import mean

import numpy as np
import pandas as pd
from programs import Result
from shell import Shell
from sklearn.feature_extraction.text import CountVectorizer
from suite import Places, Splits

K, SEEDS = 10, (1, 2, 3)
USERS, ITEMS, TOPICS, WORDS, SHOWN = 300, 1500, 12, 400, 10
REQUESTS = {"train": 6000, "valid": 1000, "test": 4000}
# The click that a record would get if all positions were seen alike. Only the test split has it.
UNBIASED = "unbiased"


def requests(*, biased: bool = False, titled: bool = False) -> Splits:
    """A user mostly clicks one of ten items, however good they all are. With a bias, an older ranker has ordered them."""
    r, n = np.random.default_rng(1), sum(REQUESTS.values())
    user, item = r.integers(USERS, size=(n, 1)), r.integers(ITEMS, size=(n, SHOWN))
    topic, price, fresh = r.integers(TOPICS, size=ITEMS), r.lognormal(3, 0.6, ITEMS), r.random((n, SHOWN))
    older = r.normal(0, 2, (n, 1)) + r.normal(size=(n, SHOWN))  # its scores are high for all candidates of some requests
    appeal = r.normal(0, 0.5, ITEMS)[item] + r.normal(0, 0.7, (USERS, TOPICS))[user, topic[item]]
    appeal += 0.5 * older + 1.2 * fresh**2 - 0.6 * np.abs(np.log(price[item]) - 3)
    columns = {"query": np.arange(n)[:, None], "user": np.char.add("u", user.astype(str)), "item": np.char.add("p", item.astype(str))}
    columns |= {"topic": np.char.add("t", topic[item].astype(str)), "price": price[item].round(2), "fresh": fresh.round(3)}
    columns["older"] = older.round(3)
    if titled:
        vocabulary = np.array(["".join(r.choice(list("abcdefghiklmnoprstuvw"), 6)) for _ in range(WORDS)])
        popularity = 1 / np.arange(10, WORDS + 10)
        words = r.choice(WORDS, (n, SHOWN, 6), p=popularity / popularity.sum())
        appeal += r.normal(0, 0.4, WORDS)[words].sum(2)
        columns["title"] = np.array([[" ".join(title).capitalize() + "!" for title in shown] for shown in vocabulary[words]])
    noise, idle = r.gumbel(size=(n, SHOWN)), r.gumbel(size=(n, 1)) + appeal.mean(1, keepdims=True) + 1

    def clicks(utility: np.ndarray) -> np.ndarray:
        return np.asarray(utility + noise == np.maximum(idle, (utility + noise).max(1, keepdims=True)), dtype=int)

    columns["label"] = columns[UNBIASED] = clicks(appeal)
    if biased:
        columns["position"] = 1 + (-older - r.normal(size=(n, SHOWN))).argsort(1).argsort(1)
        columns["label"] = clicks(appeal + 1 - 1.3 * np.log(columns["position"]))
    table = pd.DataFrame({name: np.broadcast_to(values, (n, SHOWN)).ravel() for name, values in columns.items()})
    split = np.repeat(list(REQUESTS), [SHOWN * count for count in REQUESTS.values()])
    return {name: table[split == name].drop(columns=[] if name == "test" else UNBIASED) for name in REQUESTS}


def mq2008(places: Places) -> list[Splits]:
    """Each of five folds is the test split once, and the next one validates."""
    table = pd.read_parquet(places.find("ranking/mq2008/all.parquet"))
    fold = table.pop("fold")
    return [{"train": table[(fold - k) % 5 > 1], "valid": table[(fold - k) % 5 == 1], "test": table[fold == k]} for k in range(5)]


SETS: dict[str, Callable[[Places], list[Splits]]] = {
    "requests": lambda _: [requests()],
    "with position bias": lambda _: [requests(biased=True)],
    "with titles": lambda _: [requests(titled=True)],
    "MQ2008": mq2008,
}


def ndcg(test: pd.DataFrame, scores: np.ndarray) -> np.ndarray:
    """Return that of each group whose labels differ. Ties are broken at random."""
    group, gain = pd.factorize(test["query"])[0], 2.0 ** test.get(UNBIASED, test["label"]).to_numpy() - 1
    ties, ordered = np.random.default_rng(1).random(len(test)), np.sort(group)
    place = np.arange(len(test)) - np.searchsorted(ordered, ordered)
    discount = (place < K) / np.log2(place + 2)
    got, best, worst = (np.bincount(ordered, gain[np.lexsort((ties, -by, group))] * discount) for by in (scores, gain, -gain))
    return np.asarray(got[best > worst] / best[best > worst])


def features(splits: Splits) -> list[pd.DataFrame]:
    """The peers get what fathom does for itself: the words of a title, and the first position for all that they score."""
    tables = [part.drop(columns=["query", "label", UNBIASED], errors="ignore").reset_index(drop=True) for part in splits.values()]
    if "position" in tables[0]:
        tables[1:] = [table.assign(position=1) for table in tables[1:]]
    if "title" in tables[0]:
        counter = CountVectorizer(dtype=np.int8).fit(tables[0]["title"])
        tables = [t.drop(columns="title").join(pd.DataFrame(counter.transform(t["title"]).toarray()).add_prefix("w")) for t in tables]
    return tables


def texts_of(table: pd.DataFrame) -> list[str]:
    return list(table.select_dtypes(exclude="number"))


def lambdarank(splits: Splits, seed: int) -> np.ndarray:
    import lightgbm

    tables = features(splits)
    tables = [table.astype({name: pd.CategoricalDtype(tables[0][name].unique()) for name in texts_of(table)}) for table in tables]
    sizes = {name: part.groupby("query", sort=False).size() for name, part in splits.items()}
    train, valid = (lightgbm.Dataset(tables[i], splits[name]["label"], group=sizes[name]) for i, name in enumerate(("train", "valid")))
    settings = {"objective": "lambdarank", "metric": "ndcg", "eval_at": [K], "learning_rate": 0.05, "verbose": -1, "seed": seed}
    model = lightgbm.train(settings | {"num_threads": 1}, train, 1000, [valid], callbacks=[lightgbm.early_stopping(50, verbose=False)])
    return np.asarray(model.predict(tables[2]))


def yetirank(splits: Splits, seed: int) -> np.ndarray:
    import catboost

    tables = zip(features(splits), splits.values(), strict=True)
    train, valid, test = (catboost.Pool(table, part["label"], texts_of(table), group_id=part["query"]) for table, part in tables)
    settings = {"loss_function": "YetiRank", "eval_metric": f"NDCG:top={K};type=Exp", "learning_rate": 0.12, "random_seed": seed}
    model = catboost.CatBoost(settings | {"verbose": False, "allow_writing_files": False, "border_count": 32})
    return np.asarray(model.fit(train, eval_set=valid, early_stopping_rounds=50).predict(test))


def trained(sh: Shell, splits: Splits, seeds: tuple[int, ...], settings: str = "") -> Iterator[np.ndarray]:
    """Yield the scores of the test split for each seed. The exported model has seen the validation split too."""
    sh.work.mkdir()
    for name, part in splits.items():
        part.drop(columns=UNBIASED, errors="ignore").to_parquet(sh.work / f"{name}.parquet", index=False)
    sh("fathom init train.parquet --group query")
    for seed in seeds:
        sh(f"fathom run job.yaml --set spec.train.seed={seed} --workdir run{seed} {settings}")
        answer = json.loads(sh(f"fathom predict --model run{seed} --data test.parquet -o json"))
        scores = [record["prediction"] for record in answer["predictions"]]
        yield np.array([score["label"] if isinstance(score, dict) else score for score in scores])


def ranking(sh: Shell) -> Iterator[Result]:
    for number, (name, read) in enumerate(SETS.items()):
        folds = read(sh.places)
        tests = [fold["test"] for fold in folds]
        by_fold = [list(trained(Shell(sh.places, sh.work / f"{number}-{k}"), fold, SEEDS)) for k, fold in enumerate(folds)]
        own = np.concatenate([np.mean([ndcg(test, s) for s in scores], axis=0) for test, scores in zip(tests, by_fold, strict=True)])
        trees = [np.concatenate([ndcg(fold["test"], fit(fold, SEEDS[0])) for fold in folds]) for fit in (lambdarank, yetirank)]
        lead = own - max(trees, key=np.mean)
        yield {
            "data": name,
            "NDCG, fathom": float(own.mean()),
            "NDCG, LightGBM": float(trees[0].mean()),
            "NDCG, CatBoost": float(trees[1].mean()),
            "standard error": float(lead.std() / np.sqrt(len(lead))),
            "mean prediction / label": mean(float(np.mean(s) / test["label"].mean()) for test, s in zip(tests, by_fold, strict=True)),
        }
