import os

import veche

with veche.Steward(
    name="a", peers=os.environ["PEERS"], data_dir="a.veche", program=os.environ.get("SETTING")
) as steward:
    with steward.lead("job"):
        print("a is the master")
