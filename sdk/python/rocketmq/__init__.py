"""Mosaic's client for RocketMQ's remoting protocol. The classes are in rocketmq.client."""
from . import _mixture

_mixture.refuse()
