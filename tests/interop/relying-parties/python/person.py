"""The person in front of the browser, played by the test: it goes where it is told, and says where that ended."""


def visit(url: str) -> str:
    print("visit", url, flush=True)
    return input()
