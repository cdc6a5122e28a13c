namespace Graft.Sqlite;

/// <summary>
/// A private copy-on-write view of the database as of one commit. Writes to the fork never reach the database. Use from
/// one thread at a time, except where a member is documented otherwise.
/// </summary>
/// <remarks>See docs/internals/statement-replication.md, <i>Forks</i>.</remarks>
internal sealed unsafe class Fork : IFork
{
    private const int WalHeadBytes = 32;
    private const int FrameHeadBytes = 24;
    private const int FrameBytes = FrameHeadBytes + FixedSettings.PageSize;
    private const int ChunksInMemory = 8;

    private readonly ForkStore _store;
    private readonly ForkIndex _index = new();
    private readonly ScratchBytes _written;
    private ConnectionFactory? _factory;
    private long _databaseBytes;
    private long _writtenFrom;
    private long _writtenTo;
    private bool _disposed;
    private volatile bool _isLost;

    internal Fork(ForkStore store) => (_store, _written) = (store, store.NewScratch(ChunksInMemory));

    /// <summary>
    /// Opens connections to the fork. Each fork has its own factory, because the factory holds the transaction's clock.
    /// </summary>
    public ConnectionFactory Factory =>
        _factory ??= _store.Connections.Over(new ForkVfs(this, _store.Connections.Files));

    /// <summary>The path to pass to <see cref="ConnectionFactory.OpenWriter"/>.</summary>
    internal string Path => "/fork";

    /// <summary>
    /// Whether the pages that the fork needs are gone, because there was no space to keep them or the database was
    /// closed. Thread-safe.
    /// </summary>
    /// <remarks>All reads fail from then on.</remarks>
    public bool IsLost => _isLost || _store.IsDisposed;

    /// <summary>
    /// Whether <see cref="Renew"/> may be called: the fork is not lost, no file operation has failed, and no
    /// transaction was committed in the fork. After such a commit, SQLite could mistake its cached schema for the
    /// database's.
    /// </summary>
    public bool CanRenew => !_isLost && (!_index.IsChanged || Planted.DirtyForkReused) && _factory?.SawFailure != true;

    /// <summary>
    /// The store's logical time at which the fork was created or last renewed. This property, <see cref="Frames"/> and
    /// <see cref="Remains"/> are managed by the <see cref="CopyOnWritePageSaver"/>, under its lock.
    /// </summary>
    internal long Time { get; private set; }

    /// <summary>The number of frames that the fork reads from the current WAL.</summary>
    internal uint Frames { get; private set; }

    /// <summary>
    /// The retained frames of the WAL that the fork started with; null if that WAL has not been reset, or the fork
    /// needs none of the frames.
    /// </summary>
    internal RetainedWalFrames? Remains { get; private set; }

    /// <summary>Returns the one-based number of the WAL frame that contains an offset.</summary>
    internal static uint FrameAt(long offset) => (uint)(Math.Max(0, offset - WalHeadBytes) / FrameBytes) + 1;

    /// <summary>Returns the offset of a frame's page data in the WAL.</summary>
    internal static long OffsetOf(uint frame) => WalHeadBytes + ((frame - 1L) * FrameBytes) + FrameHeadBytes;

    /// <summary>Releases the fork. The memory is freed once the fork's connections are closed. Thread-safe.</summary>
    public void Dispose()
    {
        if (!_disposed)
        {
            _disposed = true;
            Lose();
            _store.Remove(this);
            if (_factory is null)
            {
                Free();
            }
            else
            {
                _factory.Dispose();
            }
        }
    }

    /// <summary>
    /// Stops retaining pages for the fork until <see cref="Renew"/>. The fork's connections must not read in the
    /// meantime. Thread-safe.
    /// </summary>
    public void Suspend() => _store.Suspend(this);

    public SqliteConnection Open() => Factory.OpenWriter(Path);

    /// <summary>Whether the fork was created by this store.</summary>
    internal bool BelongsTo(ForkStore store) => _store == store;

    /// <summary>Resets the fork to the current state of the database.</summary>
    /// <remarks>
    /// Call in a job of the writer, with no transaction open there. The fork's connections must have rolled back
    /// and have no running statement. They continue with the new state.
    /// </remarks>
    /// <param name="writer">The writer connection.</param>
    /// <exception cref="InvalidOperationException">
    /// <see cref="CanRenew"/> is false, or a transaction is open.
    /// </exception>
    internal void Renew(SqliteConnection writer)
    {
        if (!CanRenew)
        {
            throw new InvalidOperationException(
                "This fork can't be renewed because it has failed or contains a committed transaction. "
                    + "Create a new fork."
            );
        }

        if (Planted.DirtyForkReused && _index.IsChanged)
        {
            return;
        }

        _written.Dispose();
        _store.Begin(this, writer);
    }

    /// <summary>Frees the fork's memory. All connections to the fork must be closed.</summary>
    internal void Free()
    {
        _index.Dispose();
        _written.Dispose();
        _store.Release();
    }

    /// <summary>
    /// Initializes the fork from the writer's state. Called by the <see cref="CopyOnWritePageSaver"/> on the writer
    /// thread.
    /// </summary>
    internal void Begin(WriterIndex index, long databaseBytes, long time)
    {
        (Time, Frames, Remains) = (time, _index.Fill(index), null);
        _databaseBytes = databaseBytes;
        _writtenFrom = Frames == 0 ? 0 : WalHeadBytes + ((long)Frames * FrameBytes);
        _writtenTo = _writtenFrom;
    }

    /// <summary>Called by the <see cref="CopyOnWritePageSaver"/> when the WAL is reset.</summary>
    internal void OnWalReset(RetainedWalFrames remains) => (Frames, Remains) = (0, remains);

    /// <summary>
    /// Makes all further reads fail. Must be called before anything that the fork needs is discarded.
    /// </summary>
    internal void Lose()
    {
        _isLost = true;
        Interlocked.MemoryBarrier();
    }

    /// <summary>Maps a block of the WAL index for SQLite.</summary>
    internal byte* MapIndex(int block, bool extend) => _index.Map(block, extend);

    /// <summary>Returns the file size that SQLite sees.</summary>
    internal long Length(bool isWal) => isWal ? _writtenTo : _databaseBytes;

    /// <summary>Reads from the fork's database or WAL.</summary>
    /// <returns>The SQLite result code.</returns>
    internal int Read(bool isWal, Span<byte> bytes, long offset)
    {
        int code =
            !isWal ? ReadDatabase(bytes, offset)
            : offset >= _writtenFrom ? _written.Read(bytes, offset - _writtenFrom)
            : ReadWal(bytes, offset);
        Interlocked.MemoryBarrier();
        return _isLost ? ResultCode.InputOutputRead : code;
    }

    /// <summary>Writes to the fork's WAL, past the part that it shares with the database.</summary>
    /// <returns>The SQLite result code.</returns>
    internal int Write(bool isWal, ReadOnlySpan<byte> bytes, long offset)
    {
        if (!isWal || offset < _writtenFrom)
        {
            return ResultCode.ReadOnly;
        }

        _writtenTo = Math.Max(_writtenTo, offset + bytes.Length);
        return _written.Write(bytes, offset - _writtenFrom);
    }

    private int ReadDatabase(Span<byte> bytes, long offset)
    {
        if (offset >= _databaseBytes)
        {
            bytes.Clear();
            return ResultCode.InputOutputShortRead;
        }

        (long page, long within) = Math.DivRem(offset, FixedSettings.PageSize);
        return _store.ReadPage((uint)page + 1, Time, bytes, (int)within);
    }

    private int ReadWal(Span<byte> bytes, long offset)
    {
        int code = _store.ReadWal(this, bytes, offset, out RetainedWalFrames? remains);
        if (remains is null)
        {
            return code;
        }

        (long frame, long within) = Math.DivRem(offset - WalHeadBytes, FrameBytes);
        if (offset < WalHeadBytes || within < FrameHeadBytes)
        {
            // SQLite reads headers only to continue their checksums (walRewriteChecksums), which are never verified in
            // a fork.
            bytes.Clear();
            return ResultCode.Ok;
        }

        int start = (int)within - FrameHeadBytes;
        long slot = remains.Find((uint)frame + 1);
        return slot >= 0
            ? _store.ReadSaved(slot, bytes, start)
            : _store.ReadPage(_index.PageOf((uint)frame + 1), remains.Time, bytes, start);
    }
}
