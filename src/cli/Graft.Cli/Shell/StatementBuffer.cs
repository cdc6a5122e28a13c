using Graft.Sqlite;
using Microsoft.Win32.SafeHandles;

namespace Graft.Cli;

/// <summary>
/// The statements of a script's transaction that haven't been sent yet. The earlier statements of a large transaction
/// are in a temporary file, so that a dump of any size needs little memory, and holds no lock while it arrives.
/// </summary>
internal sealed class StatementBuffer : IDisposable
{
    /// <summary>The number of statements that stay in memory.</summary>
    internal const int SegmentStatementsMax = 5_000;

    private const int SegmentBytesMax = 1 << 20;

    private readonly List<ConnectionStatement> _last = [];
    private readonly List<(long Offset, int Length)> _segments = [];
    private long _lastBytes;
    private long _fileBytes;
    private ScratchDirectory? _scratch;
    private SafeFileHandle? _file;
    private bool _isDiskUnusable;

    internal bool IsEmpty => _last.Count == 0;

    /// <summary>Whether some of the statements are in the file.</summary>
    internal bool IsLarge => _segments.Count > 0;

    /// <summary>The approximate size of all statements in a request.</summary>
    internal long Bytes => _fileBytes + _lastBytes;

    internal bool EndsWithCommit => _last is [.., { Info.Kind: StatementKind.Commit }];

    public void Dispose()
    {
        _file?.Dispose();
        _scratch?.Dispose();
    }

    internal void Add(ConnectionStatement statement)
    {
        if ((_last.Count >= SegmentStatementsMax || _lastBytes >= SegmentBytesMax) && !_isDiskUnusable)
        {
            WriteSegment();
        }

        _last.Add(statement);
        _lastBytes += statement.Statement.Sql.Length;
    }

    /// <summary>Returns all statements in order, in segments that each fit in memory.</summary>
    internal IEnumerable<ConnectionStatement[]> ReadSegments()
    {
        foreach ((long offset, int length) in _segments)
        {
            yield return ReadSegment(offset, length);
        }

        yield return [.. _last];
    }

    private void WriteSegment()
    {
        using var segment = new SqlByteWriter();
        SqlItems.Write(segment, _last.ConvertAll(static each => each.Statement));
        try
        {
            _scratch ??= new ScratchDirectory();
            _file ??= File.OpenHandle(_scratch.PathOf("statements"), FileMode.CreateNew, FileAccess.ReadWrite);
            RandomAccess.Write(_file, segment.Written, _fileBytes);
        }
        catch (Exception failed) when (failed is FailureException or IOException or UnauthorizedAccessException)
        {
            // The shell also works where nothing is writable, as in some containers.
            _isDiskUnusable = true;
            return;
        }

        _segments.Add((_fileBytes, segment.Length));
        (_fileBytes, _lastBytes) = (_fileBytes + segment.Length, 0);
        _last.Clear();
    }

    private ConnectionStatement[] ReadSegment(long offset, int length)
    {
        byte[] segment = GC.AllocateUninitializedArray<byte>(length);
        for (int at = 0; at < length; )
        {
            int count = RandomAccess.Read(_file!, segment.AsSpan(at), offset + at);
            at += count > 0 ? count : throw new EndOfStreamException("The script's temporary file was truncated.");
        }

        var items = new SqlItemReader(new SqlByteReader(segment));
        return [.. SqlItems.Read(ref items).Select(ConnectionStatement.Of)];
    }
}
