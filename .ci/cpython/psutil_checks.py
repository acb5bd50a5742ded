"""Checks what psutil reports about a node with two CPUs."""

import importlib
import os
import socket
import subprocess
import time
import unittest
import warnings

# psutil has no type annotations.
psutil = importlib.import_module("psutil")


class Psutil(unittest.TestCase):
    def setUp(self) -> None:
        # psutil warns about fields that it cannot find.
        warnings.simplefilter("error", RuntimeWarning)

    def test_host(self) -> None:
        self.assertEqual((psutil.cpu_count(), psutil.cpu_count(logical=False), len(psutil.cpu_times(percpu=True))), (2, 2, 2))
        self.assertNotIn(None, psutil.cpu_stats())
        self.assertEqual(psutil.cpu_freq().current, 1000)
        self.assertEqual((psutil.virtual_memory().total, psutil.swap_memory().total), (8 << 30, 0))
        self.assertAlmostEqual(psutil.boot_time() + time.monotonic(), time.time(), delta=1)
        self.assertIn("/data", [disk.mountpoint for disk in psutil.disk_partitions()])
        self.assertIsNotNone(psutil.disk_io_counters())

    def test_interfaces(self) -> None:
        for interfaces in psutil.net_if_addrs(), psutil.net_if_stats(), psutil.net_io_counters(pernic=True):
            self.assertEqual(sorted(interfaces), ["eth0", "lo"])

    def test_own_process(self) -> None:
        with open("file", "w"), socket.create_server(("127.0.0.1", 9000)):
            process = psutil.Process().as_dict()
        self.assertEqual([name for name, value in process.items() if value is None], ["terminal"])
        self.assertEqual([(file.path, file.mode) for file in process["open_files"]], [("/data/file", "w")])
        self.assertEqual([(entry.laddr.port, entry.status) for entry in process["connections"]], [(9000, "LISTEN")])
        self.assertEqual((process["status"], process["environ"]["HOME"]), ("running", "/data"))
        self.assertAlmostEqual(process["create_time"], time.time(), delta=2)

    def test_child(self) -> None:
        with subprocess.Popen(["sleep", "5"]):
            (child,) = psutil.Process().children()
            child.nice(3)
            child.cpu_affinity([1])
            self.assertEqual((child.name(), child.nice(), child.cpu_num()), ("sleep", 3, 1))
            child.suspend()
            os.waitid(os.P_PID, child.pid, os.WSTOPPED)
            self.assertEqual(child.status(), "stopped")
            child.kill()
            os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
            self.assertEqual(child.status(), "zombie")
        self.assertFalse(child.is_running())
