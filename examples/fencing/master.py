"""Appends lines of input to a ledger while it is the master. Usage: master.py ENDPOINTS DATABASE"""

import sys

import psycopg2
import veche


def append(database: psycopg2.extensions.connection, token: int, entry: str) -> None:
    """Write an entry, unless a later master has written."""
    try:
        # One message is one transaction, so a pause of this process cannot keep the fence locked.
        database.cursor().execute(
            "SELECT fence('ledger', %(token)s);"
            "INSERT INTO ledger (token, entry) VALUES (%(token)s, %(entry)s)",
            {"token": token, "entry": entry},
        )
    except psycopg2.errors.RaiseException as error:
        print("refused:", error.diag.message_primary, flush=True)
    else:
        print("written", flush=True)


def main(endpoints: str, dsn: str) -> None:
    database = psycopg2.connect(dsn)
    database.autocommit = True
    # A paused process is usually killed. This one stands for a paused machine, or a delayed request.
    with veche.Steward(endpoints=endpoints, kill_overdue=False) as steward:
        while True:
            with steward.lead("ledger") as term:
                while term.valid():
                    print("master", term.token, flush=True)
                    entry = sys.stdin.readline()  # any time may pass between the check and the write
                    if not entry:
                        return
                    append(database, term.token, entry.rstrip("\n"))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2])
