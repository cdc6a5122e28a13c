using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>
/// An index of the newest committed version of each page that is in a journal and not yet in a database file.
/// </summary>
/// <remarks>Built from the journals on demand, so that applying a command only has to append it.</remarks>
internal sealed class PageMap
{
    // The number of bits for a page's index within a record. Every command has far fewer than 2^24 pages.
    private const int PlaceBits = 24;

    // A record is identified by its journal's position in the list, followed by this many bits of offset.
    private const int OffsetBits = 38;

    private readonly PageCatalog _catalog = new();
    private readonly SortedDictionary<string, Layer> _layers = new(StringComparer.Ordinal);
    private IReadOnlyList<(ulong Number, IDiskFile File, long Length)> _journals;

    // The end of the last record that was indexed.
    private (int Journal, long Position, uint Checksum) _end;

    /// <summary>Builds the index from journals, oldest first.</summary>
    internal PageMap(
        IReadOnlyList<(ulong Number, IDiskFile File, long Length)> journals,
        CancellationToken cancellation
    )
    {
        _journals = journals;
        Index(cancellation);
    }

    /// <summary>The databases as of the last commit.</summary>
    internal IEnumerable<PageDatabase> Databases => _catalog.Databases.Values;

    /// <summary>
    /// Returns the last valid page of a database's file. Later pages have since been truncated, and read as zeros if
    /// the database grew again.
    /// </summary>
    internal uint FloorOf(string database) => _layers[database].Floor;

    /// <summary>Splits a value of <see cref="CopyPlaces"/> into a record's location and a page's index in it.</summary>
    internal static (int Journal, long Offset, int Index) Locate(long place) =>
        (
            (int)(place >> (PlaceBits + OffsetBits)),
            (place >> PlaceBits) & ((1L << OffsetBits) - 1),
            (int)(place & ((1 << PlaceBits) - 1))
        );

    /// <summary>Indexes the records that were committed since the index was built.</summary>
    /// <returns>False, without a change, if the journals are not a later state of the indexed ones.</returns>
    internal bool TryExtend(IReadOnlyList<(ulong Number, IDiskFile File, long Length)> journals)
    {
        if (
            journals[0].Number != _journals[0].Number
            || journals.Count <= _end.Journal
            || journals[_end.Journal].Length < _end.Position
        )
        {
            return false;
        }

        _journals = journals;
        Index(CancellationToken.None);
        return true;
    }

    /// <summary>Returns the place of each page of a database that is in a journal.</summary>
    internal Dictionary<uint, long> CopyPlaces(string database) => new(_layers[database].Live);

    /// <summary>Returns whether a page is in a journal.</summary>
    internal bool Has(string database, uint page) => _layers[database].Live.ContainsKey(page);

    /// <summary>Visits the pages that are in journals, in no particular order.</summary>
    internal void ForEach(PageVisitor visit, CancellationToken cancellation)
    {
        byte[] pages = [];
        ForEachCommand(
            (command, record, _) =>
            {
                if (command.Pages.Count == 0)
                {
                    return;
                }

                SortedDictionary<int, uint> live = [];
                Layer layer = LayerOf(command.Database);
                for (int place = 0; place < command.Pages.Count; place++)
                {
                    uint number = command.Pages[place];
                    if (layer.Live.GetValueOrDefault(number, -1) == PlaceOf(record, place))
                    {
                        live.Add(place, number);
                    }
                }

                if (live.Count == 0)
                {
                    return;
                }

                int bytes = command.Pages.Count * command.PageSize;
                pages = pages.Length < bytes ? new byte[bytes] : pages;
                if (!command.Pages.TryUnpack(pages.AsSpan(0, bytes)))
                {
                    throw new InvalidDataException(
                        "The page journal is corrupt: pages that were valid when written can no longer be decompressed."
                    );
                }

                PageDatabase database = _catalog.Databases[command.Database];
                foreach ((int place, uint number) in live)
                {
                    visit(database, number, pages.AsSpan(place * command.PageSize, command.PageSize));
                }
            },
            start: default,
            cancellation
        );
    }

    /// <summary>Visits the commands of incomplete transactions, in log order.</summary>
    internal void ForEachOpen(Action<ReadOnlyMemory<byte>> visit, CancellationToken cancellation)
    {
        HashSet<long> open = [.. _layers.Values.SelectMany(static layer => layer.OpenRecords)];
        if (open.Count > 0)
        {
            ForEachCommand(
                (_, record, bytes) =>
                {
                    if (open.Contains(record))
                    {
                        visit(bytes);
                    }
                },
                start: default,
                cancellation
            );
        }
    }

    private static long PlaceOf(long record, int place) => (record << PlaceBits) | (uint)place;

    private void Index(CancellationToken cancellation) =>
        _end = ForEachCommand((command, record, _) => Apply(command, record), _end, cancellation);

    // Returns the position after the last record.
    private (int Journal, long Position, uint Checksum) ForEachCommand(
        Action<PageCommand, long, ReadOnlyMemory<byte>> visit,
        (int Journal, long Position, uint Checksum) start,
        CancellationToken cancellation
    )
    {
        (int Journal, long Position, uint Checksum) end = start;
        for (int i = start.Journal; i < _journals.Count; i++)
        {
            (ulong number, IDiskFile file, long length) = _journals[i];
            var reader = new JournalReader(number, file, length);
            if (i == start.Journal && start.Position > 0)
            {
                reader.Seek(start.Position, start.Checksum);
            }

            while (reader.TryRead(out RecordKind kind, out ReadOnlyMemory<byte> bytes))
            {
                cancellation.ThrowIfCancellationRequested();
                long record = ((long)i << OffsetBits) | (reader.Position - Journal.RecordHeadBytes - bytes.Length);
                if (kind == RecordKind.Command && PageCommand.TryRead(bytes[sizeof(ulong)..]) is { } command)
                {
                    visit(command, record, bytes[sizeof(ulong)..]);
                }
                else if (kind == RecordKind.Head && i == 0 && _layers.Count == 0)
                {
                    Begin(JournalHead.Read(bytes));
                }
            }

            if (reader.Position != length)
            {
                throw new InvalidDataException(
                    $"Page journal {number} is corrupt or truncated at offset {reader.Position}."
                );
            }

            end = (i, reader.Position, reader.Checksum);
        }

        return end;
    }

    private void Begin(JournalHead head)
    {
        _catalog.Begin(head.Run, head.Databases);
        foreach (PageDatabase database in head.Databases)
        {
            LayerOf(database.Name).Floor = database.Size;
        }
    }

    // Journals contain only accepted commands, so no validation is needed.
    private void Apply(PageCommand command, long record)
    {
        if (command.Kind is PageCommandKind.BeginRun or PageCommandKind.EndRun)
        {
            foreach (Layer each in _layers.Values)
            {
                each.Forget();
            }

            return;
        }

        Layer layer = LayerOf(command.Database);
        if (command.Part == 0 || command.Kind == PageCommandKind.Drop)
        {
            layer.Forget();
        }

        if (command.Kind == PageCommandKind.Part)
        {
            layer.OpenRecords.Add(record);
        }

        for (int place = 0; place < command.Pages.Count; place++)
        {
            layer.Open.Add((command.Pages[place], PlaceOf(record, place)));
        }

        if (command.Kind == PageCommandKind.Commit)
        {
            layer.Commit(_catalog.Commit(command).Size);
        }
    }

    private Layer LayerOf(string database)
    {
        if (!_layers.TryGetValue(database, out Layer? layer))
        {
            _layers.Add(database, layer = new Layer());
        }

        return layer;
    }

    private sealed class Layer
    {
        internal Dictionary<uint, long> Live { get; } = [];

        internal List<(uint Page, long Place)> Open { get; } = [];

        internal List<long> OpenRecords { get; } = [];

        internal uint Floor { get; set; }

        private uint _size = uint.MaxValue;

        internal void Forget()
        {
            Open.Clear();
            OpenRecords.Clear();
        }

        internal void Commit(uint size)
        {
            foreach ((uint page, long place) in Open)
            {
                Live[page] = place;
            }

            Forget();
            if (size < _size)
            {
                Floor = Math.Min(Floor, size);
                foreach (uint page in Live.Keys)
                {
                    if (page > size)
                    {
                        Live.Remove(page);
                    }
                }
            }

            _size = size;
        }
    }
}
