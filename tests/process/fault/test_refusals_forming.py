"""`mosaic admin coordinator form` gives up after a minute. The simulator lacks the command line."""
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent.parent))
from mock_cluster import Cluster


def test_forming_gives_up(lab):
    def check(state, is_voter, reason):
        c = Cluster(lab)
        del c.listed[1:]
        coordinator = c.namesrvs[0].coordinator
        coordinator.update(state=state, members=[{**coordinator['self'], 'voter': is_voter}])
        assert reason in c.run('admin', 'coordinator', 'form', status=1)
        coordinator.update(state='leader', members=[coordinator['self']])
        c.run('admin', 'coordinator', 'form')

    with ThreadPoolExecutor() as pool:
        for result in (pool.submit(check, 'candidate', True, 'Start a majority of its voting NameServers'),
                       pool.submit(check, 'leader', False, 'not all NameServers became voters')):
            result.result()
