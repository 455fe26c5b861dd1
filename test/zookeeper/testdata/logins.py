"""Prints what kazoo gets with a certificate, with SASL, and with neither."""

import logging
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.security import CREATOR_ALL_ACL

logging.disable()
plain, secured, ca, cert, key = sys.argv[1:]


def identity(client: KazooClient) -> str:
    client.start(timeout=60)
    acls, _ = client.get_acls(client.create("/own", acl=CREATOR_ALL_ACL, sequence=True))
    return str(acls[0].id.id)


certified = KazooClient(secured, timeout=600, use_ssl=True, ca=ca, certfile=cert, keyfile=key)
print(identity(certified))
names = set()
for _ in range(20):
    under_way = [certified.create_async("/n", sequence=True) for _ in range(10)]
    names.update(each.get() for each in under_way)
print(len(names), "replies")
bob = {"mechanism": "DIGEST-MD5", "username": "bob", "password": "süß"}
print(identity(KazooClient(plain, timeout=600, sasl_options=bob)))
try:
    identity(KazooClient(plain, timeout=600))
except KazooException as e:
    print(type(e).__name__)
