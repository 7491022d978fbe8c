"""The Swift program of Benchmarks/locks and Benchmarks/swift-client."""
import argparse
import subprocess

from lib.cluster import ROOT


def add_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--swift", metavar="PATH", help="the program that `test-products --benchmark` builds (default: build it)")


def path(arguments: argparse.Namespace) -> str:
    builder = ROOT / "Tests/Acceptance/swift/test-products"
    return arguments.swift or subprocess.check_output([builder, "--benchmark"], text=True).strip()
