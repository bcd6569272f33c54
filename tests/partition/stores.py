"""A store's files, read without any code of Mosaic: a fault of that code cannot hide here."""
import collections, dataclasses, pathlib, struct, zlib

MESSAGE, FILLER = 0xDAA320A7, 0xCBD43194
HEAD = struct.Struct('>IIIiiq56xI') # size, magic, CRC, queue, flag, offset, ..., size of the body
CHANGES = ('rmq_sys_mosaic_pop', 1) # topic and queue of the broker's metadata change records

Record = collections.namedtuple('Record', 'topic queue offset id crc')


def parse(data, at=0):
    """The records from `at` on, and where they end. A message's id is its body's first word."""
    records = []
    while at + 8 <= len(data):
        size, magic = struct.unpack_from('>II', data, at)
        if magic not in (MESSAGE, FILLER) or not 8 <= size <= len(data) - at:
            break
        if magic == MESSAGE:
            *_, queue, _, offset, n_body = HEAD.unpack_from(data, at)
            rest = data[at + HEAD.size:at + size]
            body, topic = rest[:n_body], rest[n_body + 1:][:rest[n_body]]
            records.append(Record(topic.decode('latin-1'), queue, offset,
                                  body.split(b' ')[0].decode('latin-1'), zlib.crc32(body)))
        at += size
    return records, at


def first_message(data):
    """Returns the position of the first record that is not a metadata change."""
    at = 0
    while True:
        size, = struct.unpack_from('>I', data, at)
        if any((r.topic, r.queue) != CHANGES for r in parse(data[at:at + size])[0]):
            return at
        at += size


def joined(folder):
    """Of files that are named by their offsets: the first offset, and all bytes."""
    files = sorted(f for f in folder.iterdir() if f.name.isdigit())
    return int(files[0].name) if files else 0, b''.join(f.read_bytes() for f in files)


def kept_aside(folder):
    """What was cut off may begin in the middle of a record."""
    data = joined(folder)[1]
    first = data.find(struct.pack('>I', MESSAGE), 4)
    return parse(data, first - 4)[0] if first > 0 else []


@dataclasses.dataclass
class Store:
    name: str
    begin: int
    log: bytes    # from `begin` to the end of the last record
    records: list
    aside: list   # the records of the folder "cut"
    epochs: list  # (number, start)

    @property
    def end(self):
        return self.begin + len(self.log)


def load(path):
    folder = pathlib.Path(path)
    begin, data = joined(folder / 'commitlog')
    records, end = parse(data)
    lines = (folder / 'epochFileCheckpoint').read_text().split()[2:]
    return Store(str(path), begin, data[:end], [r for r in records if (r.topic, r.queue) != CHANGES],
                 [record for cut in folder.glob('cut/*') for record in kept_aside(cut)],
                 [tuple(map(int, line.split('-'))) for line in lines])
