using System.Buffers;
using Graft.Network;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// A database that is converted before it is written to the log, to use <see cref="OwnPages"/> or to rebuild
/// inconsistent indexes (<see cref="IndexRepair"/>). Otherwise every node would convert it at the upload's last entry
/// and apply nothing else meanwhile, and older rule sets would renumber rows or leave the indexes as they are.
/// Disposing the stream deletes its file.
/// </summary>
internal sealed class ConvertedDatabase : PlainStream
{
    private const int CopyBytes = 1024 * 1024;

    private readonly Generations _files;
    private readonly string _path;
    private readonly IDiskFile _file;

    private ConvertedDatabase(Generations files, string path) =>
        (_files, _path, _file) = (files, path, files.Open(path));

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override long Length => _file.Length;

    public override long Position { get; set; }

    /// <summary>Checks a database in full and converts it if needed.</summary>
    /// <param name="source">The data to load, positioned at its start. It is left at that position.</param>
    /// <param name="factory">Opens the files.</param>
    /// <param name="files">The directory for up to two temporary copies.</param>
    /// <param name="worker">The worker that runs SQLite.</param>
    /// <param name="cancellation">Cancels the conversion.</param>
    /// <returns>
    /// The converted database to write to the log, or the reason for rejecting it. Both are null if the source can be
    /// sent unchanged: either it needs no conversion, or the nodes will reject it with a reason.
    /// </returns>
    /// <exception cref="SqliteException">A SQLite error local to this node.</exception>
    /// <exception cref="DiskException">A disk error on this node.</exception>
    internal static async ValueTask<(ConvertedDatabase? Converted, string? Refusal)> MakeAsync(
        Stream source,
        ConnectionFactory factory,
        Generations files,
        SqliteWorker worker,
        CancellationToken cancellation
    )
    {
        byte[] head = new byte[OwnPages.HeaderBytes];
        int count = await source.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, cancellation);
        source.Position = 0;
        bool isPacked = FileTypeSniffer.IsGzip(head.AsSpan(0, count));
        if (!isPacked && !OwnPages.AreIn(head.AsSpan(0, count)))
        {
            string? what = FileTypeSniffer.Describe(head.AsSpan(0, count));
            return (null, what is null ? null : $"this can't be loaded: it is {what}");
        }

        string given = files.NewImage();
        string converted = files.NewImage();
        string? changed = null;
        try
        {
            if (isPacked)
            {
                await using Stream unpacked = FileTypeSniffer.Open(source, leaveOpen: true);
                await CopyAsync(unpacked, files, given, cancellation);
            }
            else
            {
                await CopyAsync(source, files, given, cancellation);
            }

            source.Position = 0;
            string? why = null;
            await worker.RunAsync(() => why = Convert(factory, given, converted, out changed));
            changed ??= isPacked ? given : null;
            if (why is not null)
            {
                changed = null;
                return (null, why);
            }

            return (changed is null ? null : new ConvertedDatabase(files, changed), null);
        }
        catch (InvalidDataException damaged)
        {
            return (null, damaged.Message);
        }
        finally
        {
            foreach (string path in (string[])[given, converted])
            {
                if (path != changed)
                {
                    files.Delete(path);
                }
            }
        }
    }

    public override int Read(Span<byte> buffer)
    {
        int count = _file.ReadAll(buffer, Position);
        Position += count;
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _file.Dispose();
            _files.Delete(_path);
        }

        base.Dispose(disposing);
    }

    private static async ValueTask CopyAsync(
        Stream source,
        Generations files,
        string path,
        CancellationToken cancellation
    )
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(CopyBytes);
        try
        {
            using IDiskFile file = files.CreateImage(path);
            int count;
            for (
                long offset = 0;
                (count = await source.ReadAsync(buffer.AsMemory(0, CopyBytes), cancellation)) > 0;
                offset += count
            )
            {
                file.Write(buffer.AsSpan(0, count), offset);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private static string? Convert(ConnectionFactory factory, string given, string converted, out string? changed)
    {
        changed = null;
        try
        {
            using SqliteConnection database = factory.OpenCopy(given);
            SqlRules rules = factory.Rules with { ComparesIndexes = true };
            if (LoadedDatabase.Refuse(database, rules, builds: true, out bool hasBuilt) is { } why)
            {
                return why;
            }

            if (OwnPages.Lacks(database))
            {
                database.Execute("PRAGMA journal_mode=DELETE; PRAGMA synchronous=OFF");
                OwnPages.Copy(database, converted);
                changed = converted;
            }
            else if (hasBuilt)
            {
                changed = given;
            }

            return null;
        }
        catch (SqliteException unreadable) when (!ErrorClass.IsNodeLocal(unreadable.Code))
        {
            return LoadedDatabase.Unreadable(unreadable);
        }
    }
}
