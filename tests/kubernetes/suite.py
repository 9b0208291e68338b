"""Runs the tests of the chart inside the test bed, the main story first. It takes unittest's flags, such as -k WORD."""
import unittest

from helm_release import build_images

MODULES = ["cluster_story_test", "security_test", "repair_test", "environments_test", "resizing_test", "lifecycle_test", "mistakes_test",
           "outside_test", "shop_values_test", "chart_test"]


def load_tests(loader, *_):
    return loader.loadTestsFromNames(MODULES)


if __name__ == "__main__":
    build_images()
    unittest.main(verbosity=2)
