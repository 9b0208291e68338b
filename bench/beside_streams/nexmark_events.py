"""Events after Nexmark's model of an auction site: of 50, one is a person, three are auctions and 46 are bids."""
from __future__ import annotations

import random
from collections.abc import Iterator

START_MS = 1_700_000_000_000
EVENTS_PER_MS = 10
CHANNELS = ["web", "phone", "mail", "partner"]


def bid(auction: int, bidder: int, price: int, time: int) -> str:
    return (f'{{"auction":{auction},"bidder":{bidder},"channel":"{CHANNELS[price % 4]}",'
            f'"extra":"{price * 2654435761:040x}","price":{price},"time":{time}}}')


def events(query: str, first: int, count: int) -> Iterator[tuple[str, int, str]]:
    """Topic, key and value of the events that the query reads, keyed as it groups them. Recent auctions and persons are the active ones."""
    choice = random.Random(first)
    for number in range(first, first + count):
        time, newest_person, place = START_MS + number // EVENTS_PER_MS, number // 50, number % 50
        newest_auction = newest_person * 3 + min(place, 3)
        if place > 3 and query != "q8":
            auction = max(0, newest_auction - choice.randrange(100))
            bidder = max(0, newest_person - choice.randrange(1000))
            yield "bids", bidder if query == "q11" else auction, bid(auction, bidder, choice.randrange(100, 1_000_000), time)
        elif place == 0 and query == "q8":
            yield "persons", newest_person, (f'{{"city":"city {number % 97}","id":{newest_person},'
                                             f'"name":"person {newest_person}","time":{time}}}')
        elif place <= 3 and query == "q8":
            seller = max(0, newest_person - choice.randrange(3000))
            yield "auctions", seller, (f'{{"id":{newest_auction},"item":"item {number * 2654435761:032x}",'
                                       f'"reserve":{choice.randrange(1_000_000)},"seller":{seller},"time":{time}}}')
