"""The users of company.py work at a fixed rate while a fault happens. Prints what they saw of it as JSON.

    fault_client.py ARGUMENT... RATE SECONDS PROGRAM ARGUMENT...

The first arguments and the files are those of company.py. RATE is operations a second. PROGRAM causes the fault.
The load goes on for at least SECONDS after it, and until service has resumed.
"""

import http.client
import itertools
import json
import os
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from queue import SimpleQueue

import company

QUICK = os.environ.get("HJ_BENCH_QUICK") == "1"
# In seconds. The load begins LEAD before the fault, and ends LONGEST after it at the latest.
LEAD, LONGEST = 3, 130
# Service has resumed when for CALM no operation has failed or taken longer than SLOW.
SLOW, CALM = (4, 5) if QUICK else (1, 10)
FILES = ("cookies", "web.refresh", "access")


@dataclass
class User:
    name: str
    lines: company.Lines
    has_session: bool = True
    was_logged_out: bool = False

    def lose_session(self) -> None:
        self.has_session, self.was_logged_out = False, True


def get_userinfo(user: User) -> None:
    company.use(user.lines)


def refresh(user: User) -> None:
    try:
        user.lines |= company.get_tokens("web", f"grant_type=refresh_token&refresh_token={user.lines['web.refresh']}")
    except company.ResponseError as error:
        if "invalid_grant" in str(error):
            user.lose_session()
        raise


def sign_on(user: User) -> None:
    """Drops the new tokens, so that they do not replace a refresh token that the fault has spoiled."""
    browser = company.Browser()
    browser.cookies = dict(cookie.split("=", 1) for cookie in user.lines["cookies"].split("; "))
    url, page = browser.open(f"{company.AUTHORIZE_URL}&client_id=web")
    user.lines["cookies"] = browser.cookie_header()
    if 'name="password"' in page:
        user.lose_session()
    company.redeem("web", url)


def log_in(user: User) -> None:
    """In a second browser. The first keeps its session, unless that is lost."""
    lines = company.log_in_by_page(user.name)
    if not user.has_session:
        user.lines, user.has_session = lines, True


Work = Callable[[User], None]
MIX: list[Work] = [*(get_userinfo, refresh, sign_on) * 3, log_in]


def attempt(work: Work, user: User) -> str | None:
    """The reason of a failure."""
    try:
        work(user)
    except (company.ResponseError, OSError, http.client.HTTPException) as error:
        vars(company.of_thread).pop("connection", None)
        return f"{work.__name__}: {' '.join(str(error).split())[:120]}"
    return None


@dataclass
class Operation:
    due: float
    ended: float | None = None
    failure: str | None = None

    def wait(self) -> float:
        return (self.ended or time.monotonic()) - self.due

    def is_disturbed(self) -> bool:
        return self.failure is not None or self.wait() > SLOW


class Load:
    """Each operation has a thread and a connection of its own, so a server that stalls gets as many as one that refuses."""

    def __init__(self, users: list[User], rate: int) -> None:
        self.pause = 1 / rate
        self.operations: list[Operation] = []
        self.stopped = threading.Event()
        self.idle_users: SimpleQueue[User] = SimpleQueue()
        for user in users:
            self.idle_users.put(user)

    def perform(self, operation: Operation, work: Work) -> None:
        user = self.idle_users.get()
        operation.failure = attempt(work if user.has_session else log_in, user)
        operation.ended = time.monotonic()
        self.idle_users.put(user)

    def run(self) -> None:
        threads = []
        for due, work in zip(itertools.count(time.monotonic(), self.pause), itertools.cycle(MIX)):
            if self.stopped.wait(due - time.monotonic()):
                break
            self.operations.append(Operation(due))
            threads.append(threading.Thread(target=self.perform, args=(self.operations[-1], work)))
            threads[-1].start()
        for thread in threads:
            thread.join()

    def wait_until_resumed(self, fault_at: float, shortest: int) -> float | None:
        """The seconds from the fault to the first operation of the calm."""
        while (now := time.monotonic()) < fault_at + LONGEST:
            disturbed = [each.due + self.pause for each in self.operations if each.is_disturbed()]
            resumed_at = max([fault_at, *disturbed])
            if now >= max(fault_at + shortest, resumed_at + CALM):
                return resumed_at - fault_at
            time.sleep(0.5)
        return None


def check_session(user: User) -> None:
    """Tries the refresh token and the cookie until the server accepts or refuses them, and leaves the user logged in."""
    for work in (refresh, sign_on):
        deadline = time.monotonic() + LONGEST
        while failure := attempt(work if user.has_session else log_in, user):
            if time.monotonic() > deadline:
                sys.exit(f"{user.name} still fails after the fault: {failure}")
            time.sleep(0.2)


def main() -> None:
    company.retries = 0
    shortest, *fault = company.ARGUMENTS
    rows = zip(*map(company.read_lines, FILES), strict=True)
    users = [User(f"user{number}", dict(zip(FILES, row, strict=True))) for number, row in enumerate(rows)]
    load = Load(users, int(company.COMMAND))
    sender = threading.Thread(target=load.run)
    sender.start()
    try:
        time.sleep(LEAD)
        fault_at, epoch = time.monotonic(), time.time()
        subprocess.run(fault, check=True, timeout=LONGEST, stdout=sys.stderr)
        resumed = load.wait_until_resumed(fault_at, int(shortest))
    finally:
        load.stopped.set()
        sender.join()

    logged_out = None
    if resumed is not None:
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(check_session, users))
        logged_out = sum(user.was_logged_out for user in users)
    for name in FILES:
        (company.DIRECTORY / name).write_text("".join(f"{user.lines[name]}\n" for user in users))

    seen = [each for each in load.operations if each.due + each.wait() >= fault_at]
    failures = Counter(each.failure for each in seen if each.failure)
    for failure, count in failures.most_common(8):
        print(f"    {count} times {failure}", file=sys.stderr)
    figures = {"failed": failures.total(), "wait": max(each.wait() for each in seen), "resumed": resumed}
    print(json.dumps({"epoch": epoch, "logged_out": logged_out, **figures}))


if __name__ == "__main__":
    main()
