#!/usr/bin/env python3
"""Outbids all others by one euro, up to a limit, until the lot is closed.

usage: FLOTILLA_TOKEN=TOKEN bidder.py MEMBER,MEMBER,... LOT LIMIT
"""
import os
import sys

from flotilla.remote import Client, Error


def outbid(client: Client, lot: int, limit: int) -> None:
    mine: int | None = None
    for answer in client.live("board"):  # continues on another member if this one is lost
        price: int | None = next((one["price"] for one in answer.value if one["id"] == lot), None)
        if price is None:
            return
        if (mine is not None and price <= mine) or price >= limit:
            continue
        try:
            client.call("bid", {"lot": lot, "amount": price + 1})  # takes effect once, however often it is sent
        except Error as error:
            if error.name not in ("too_low", "closed"):  # the next answer shows what has happened
                raise
        else:
            mine = price + 1
            print(f"bid {mine}", flush=True)


def main(members: str, lot: int, limit: int, token: str) -> None:
    with Client(members, token) as client:
        outbid(client, lot, limit)
        best = client.query("history", lot, "")["bids"]
        print(f"{best[0]['bidder']} has the highest bid, {best[0]['amount']}" if best else "there is no bid")


if __name__ == "__main__":
    if len(sys.argv) != 4 or not all(map(str.isdecimal, sys.argv[2:])) or "FLOTILLA_TOKEN" not in os.environ:
        sys.exit(__doc__)
    try:
        main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), os.environ["FLOTILLA_TOKEN"])
    except Error as failure:
        sys.exit(str(failure))
