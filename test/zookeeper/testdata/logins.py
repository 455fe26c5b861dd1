"""Prints what kazoo gets with a certificate, with SASL, and with neither. The arguments are two addresses and three files."""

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
print(len([each.get() for each in [certified.create_async("/n", sequence=True) for _ in range(200)]]), "replies")
print(identity(KazooClient(plain, timeout=600, sasl_options={"mechanism": "DIGEST-MD5", "username": "bob", "password": "süß"})))
try:
    identity(KazooClient(plain, timeout=600))
except KazooException as e:
    print(type(e).__name__)
