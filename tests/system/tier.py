"""The two tiers within one test file. scripts/test sets PESSOA_SHORT_TIER; without it, every test runs."""
import os
import unittest

long_test = unittest.skipIf(os.environ.get("PESSOA_SHORT_TIER"), "scripts/test --all runs it")
