apiVersion: v2
name: flotilla
description: One cluster of a program that is built on Flotilla's run_command_line()
version: 0.2.0  # of the chart, which is independent of the program's
