"""sqlalchemy-pool.py PORT PASSWORD NAME. See run.ts for the output."""
import itertools
import logging
import sys
import threading
import traceback

from sqlalchemy import create_engine, text
from sqlalchemy.engine import URL

logging.disable()
port, password, name = sys.argv[1:]
engine = create_engine(URL.create("mysql", "app", password, "127.0.0.1", int(port), "pools"))
stopped = threading.Event()


def work(thread):
    for number in itertools.count():
        row = {"id": f"{name}-{thread}-{number}"}
        try:
            with engine.begin() as connection:
                connection.execute(text("SELECT id FROM t WHERE id = :id"), row)
                connection.execute(text("INSERT INTO t VALUES (:id)"), row)
            line = f"ok {row['id']}"
        except Exception:
            # A failed rollback hides the error that caused it.
            line = f"error {row['id']} {' '.join(traceback.format_exc().split())}"
        sys.stdout.write(line + "\n")
        sys.stdout.flush()
        if stopped.wait(0.05):
            return


for each in range(3):
    threading.Thread(target=work, args=(each,)).start()
sys.stdin.read()
stopped.set()
