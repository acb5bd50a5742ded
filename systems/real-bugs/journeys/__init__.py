"""The benchmark of whole journeys, from `squall init` to FIXED."""
