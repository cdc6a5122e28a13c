using System.Buffers;
using Graft.Network;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// A database that was changed before it goes into the log: it was given <see cref="OwnPages"/>, or indexes that fit
/// their tables (<see cref="IndexRepair"/>). Otherwise all nodes do that at its last entry, and apply nothing else
/// meanwhile; and older sets of rules number rows anew, or take the indexes as they are. Its file is deleted with it.
/// </summary>
internal sealed class ConvertedDatabase : PlainStream
{
    private const int CopyBytes = 1024 * 1024;

    private readonly Generations _files;
    private readonly string _path;
    private readonly IDiskFile _file;

    private ConvertedDatabase(Generations files, string path) => (_files, _path, _file) = (files, path, files.Open(path));

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override long Length => _file.Length;

    public override long Position { get; set; }

    /// <summary>Looks at all of a database, and changes what has to be changed.</summary>
    /// <param name="source">What is to be loaded, from its beginning; left there.</param>
    /// <param name="factory">Opens files.</param>
    /// <param name="files">Where there's room for two copies.</param>
    /// <param name="worker">Where SQLite runs.</param>
    /// <param name="cancellation">It isn't wanted any more.</param>
    /// <returns>
    /// Why it isn't taken, or what is to go into the log in its place. Neither if the source can go there as it is: it
    /// needs no change, or nodes refuse it and say why.
    /// </returns>
    /// <exception cref="SqliteException">This node couldn't do it.</exception>
    /// <exception cref="DiskException">The same.</exception>
    internal static async ValueTask<(ConvertedDatabase? Converted, string? Refusal)> MakeAsync(
        Stream source, ConnectionFactory factory, Generations files, SqliteWorker worker, CancellationToken cancellation)
    {
        byte[] head = new byte[OwnPages.HeadBytes];
        int count = await source.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, cancellation);
        source.Position = 0;
        bool isPacked = GivenFile.IsPacked(head.AsSpan(0, count));
        if (!isPacked && !OwnPages.AreIn(head.AsSpan(0, count)))
        {
            string? what = GivenFile.Describe(head.AsSpan(0, count));
            return (null, what is null ? null : $"this can't be loaded: it is {what}");
        }

        string given = files.NewImage();
        string converted = files.NewImage();
        string? changed = null;
        try
        {
            if (isPacked)
            {
                await using Stream unpacked = GivenFile.Open(source, leaveOpen: true);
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

    private static async ValueTask CopyAsync(Stream source, Generations files, string path, CancellationToken cancellation)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(CopyBytes);
        try
        {
            using IDiskFile file = files.CreateImage(path);
            int count;
            for (long offset = 0; (count = await source.ReadAsync(buffer.AsMemory(0, CopyBytes), cancellation)) > 0; offset += count)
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
        catch (SqliteException unreadable) when (!ErrorClass.BefellThisNode(unreadable.Code))
        {
            return LoadedDatabase.Unreadable(unreadable);
        }
    }
}
