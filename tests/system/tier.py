"""The two tiers within one test file. scripts/test sets PESSOA_SHORT_TIER; without it, every test runs."""
import os
import unittest

is_short_tier = bool(os.environ.get("PESSOA_SHORT_TIER"))
long_test = unittest.skipIf(is_short_tier, "scripts/test --all runs it")
