"""A task for gunicorn and for Celery."""

import subprocess

import celery
import celery.signals

folders = {"data_folder_in": "queue", "data_folder_out": "queue"}
queue = celery.Celery(broker="filesystem://", broker_transport_options=folders)


@queue.task(name="work")
def work():
    subprocess.run(["bash", "task.sh"], check=True)


def web(_environment, respond):
    work()
    respond("200 OK", [])
    return [b"ok"]


celery.signals.worker_ready.connect(lambda **_: work.delay(), weak=False)
