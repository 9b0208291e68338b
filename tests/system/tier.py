"""The two tiers within one test file. scripts/test sets PESSOA_SHORT_TIER; without it, everything runs at full length."""
import os
import unittest

IS_SHORT = bool(os.environ.get("PESSOA_SHORT_TIER"))

long_test = unittest.skipIf(IS_SHORT, "scripts/test --all runs it")


def amount(variable: str, short: int, full: int) -> int:
    """Rounds, seeds or seconds: those of the tier, unless the environment variable says otherwise."""
    return int(os.environ.get(variable, short if IS_SHORT else full))
