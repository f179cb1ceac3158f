"""A bank that raftctl keeps in step on all nodes:

    raftctl cluster up -d --program 'python3 examples/programs/bank.py'
    raftctl call '{"open": "ann", "with": 100}'
    raftctl call '{"move": 10, "from": "ann", "to": "bob"}'
    raftctl call --read '{"balance": "bob"}'
"""
import json
import sys

balance = {}


def call(request):
    if not all(isinstance(request[key], str) for key in ("open", "from", "to") if key in request):
        raise TypeError("a name is text")
    amounts = [request[key] for key in ("with", "move") if key in request]
    if not all(isinstance(amount, int) and abs(amount) < 2**53 for amount in amounts):
        raise TypeError("an amount is a whole number below 2^53")
    if "open" in request:
        balance[request["open"]] = balance.get(request["open"], 0) + request["with"]
        return balance[request["open"]]
    amount, giver, taker = request["move"], request["from"], request["to"]
    if not 0 < amount <= balance.get(giver, 0):
        raise ValueError(f"{giver} has {balance.get(giver, 0)}")
    balance[giver] -= amount
    balance[taker] = balance.get(taker, 0) + amount
    return balance[giver]


def answer(line):
    if "call" in line:
        return call(line["call"])
    if "read" in line:
        request = line["read"]
        return sum(balance.values()) if request == "total" else balance.get(request["balance"], 0)
    if "save" in line:
        with open(line["save"], "w") as file:
            json.dump(balance, file)
    if "load" in line:
        with open(line["load"]) as file:
            balance.update(json.load(file))


for text in sys.stdin:
    # Each line begins with its id, so even one that Python cannot parse gets an answer.
    line = json.loads(text.split(",")[0] + "}")
    try:
        said = {"answer": answer(json.loads(text))}
    except (ArithmeticError, KeyError, RecursionError, TypeError, ValueError) as error:
        # Half a character, as in "\ud800", would make the line unreadable.
        said = {"error": str(error).encode(errors="replace").decode()}
    print(json.dumps({"id": line["id"], **said}))
