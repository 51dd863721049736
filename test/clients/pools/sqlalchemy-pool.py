"""sqlalchemy-pool.py check|no-check PORT PASSWORD NAME. application.ts has the output."""
import itertools
import logging
import sys
import threading
import traceback

from sqlalchemy import create_engine, text
from sqlalchemy.engine import URL

logging.disable()
check, port, password, name = sys.argv[1:]
url = URL.create("mysql", "app", password, "127.0.0.1", int(port), "pools")
engine = create_engine(url, pool_pre_ping=check == "check")
stopped = threading.Event()


def work(thread):
    for number in itertools.count():
        row = {"id": f"{name}-{thread}-{number}"}
        step = "before-commit"
        try:
            with engine.begin() as connection:
                connection.execute(text("SELECT id FROM t WHERE id = :id"), row)
                connection.execute(text("INSERT INTO t VALUES (:id)"), row)
                step = "in-commit"
            line = f"ok {row['id']}"
        except Exception:
            # A failed rollback hides the error that caused it.
            line = f"{step} {row['id']} {' '.join(traceback.format_exc().split())}"
        sys.stdout.write(line + "\n")
        sys.stdout.flush()
        if stopped.wait(0.05):
            return


for each in range(3):
    threading.Thread(target=work, args=(each,)).start()
sys.stdin.read()
stopped.set()
