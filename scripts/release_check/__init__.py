"""The code of scripts/release-check. stages.py lists the stages, and command.py runs them."""
