"""An application that test_django.py runs with the test runner of Django."""
