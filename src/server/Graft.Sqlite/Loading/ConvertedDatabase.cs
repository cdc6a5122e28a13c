using Graft.Network;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// A database that is converted before it is written to the log: to decompress it, to use Graft's page layout
/// (<see cref="OwnPages"/>) or to rebuild inconsistent indexes (<see cref="IndexRepair"/>). Otherwise every node would
/// run the page or index conversion at the upload's last entry and apply nothing else meanwhile, and older rule sets
/// would renumber rows or leave the indexes as they are. Disposing the stream deletes the file.
/// </summary>
internal sealed class ConvertedDatabase : PlainStream
{
    private const int CopyBytes = 1024 * 1024;

    private readonly Generations _files;
    private readonly string _path;
    private readonly IDiskFile _file;
    private bool _isDisposed;

    private ConvertedDatabase(Generations files, string path) =>
        (_files, _path, _file) = (files, path, files.Open(path));

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override long Length => _file.Length;

    public override long Position { get; set; }

    /// <summary>Runs a full check of a database and converts it if needed.</summary>
    /// <param name="source">The data to load, positioned at the start. The stream is left at that position.</param>
    /// <param name="factory">Opens the files.</param>
    /// <param name="files">The directory for up to two temporary copies.</param>
    /// <param name="worker">The worker that runs SQLite.</param>
    /// <param name="warnings">Receives the unmet needs of the schema, and the rebuilt indexes.</param>
    /// <param name="cancellation">Cancels the conversion.</param>
    /// <returns>
    /// The converted database to write to the log, or the reason for rejecting the source. Both are null if the source
    /// can be sent unchanged, either because no conversion is needed or because the nodes will report their own reason
    /// for rejecting it.
    /// </returns>
    /// <exception cref="SqliteException">A SQLite error local to this node.</exception>
    /// <exception cref="DiskException">A disk error on this node.</exception>
    internal static async ValueTask<(ConvertedDatabase? Converted, string? Refusal)> MakeAsync(
        Stream source,
        ConnectionFactory factory,
        Generations files,
        SqliteWorker worker,
        List<string> warnings,
        CancellationToken cancellation
    )
    {
        byte[] head = new byte[OwnPages.HeaderBytes];
        int count = await source.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, cancellation);
        source.Position = 0;
        bool isCompressed = FileTypeSniffer.IsGzip(head.AsSpan(0, count));
        if (!isCompressed && !OwnPages.AreIn(head.AsSpan(0, count)))
        {
            string? description = FileTypeSniffer.Describe(head.AsSpan(0, count));
            return (null, description is null ? null : $"can't load the file: it is {description}");
        }

        string original = files.NewImage();
        string converted = files.NewImage();
        string? changed = null;
        try
        {
            if (isCompressed)
            {
                await using Stream unpacked = FileTypeSniffer.Open(source, leaveOpen: true);
                await CopyAsync(unpacked, files, original, cancellation);
            }
            else
            {
                await CopyAsync(source, files, original, cancellation);
            }

            source.Position = 0;
            string? reason = null;
            await worker.RunAsync(() => reason = Convert(factory, original, converted, warnings, out changed));
            changed ??= isCompressed ? original : null;
            if (reason is not null)
            {
                changed = null;
                return (null, reason);
            }

            return (changed is null ? null : new ConvertedDatabase(files, changed), null);
        }
        catch (InvalidDataException exception)
        {
            return (null, exception.Message);
        }
        finally
        {
            foreach (string path in (string[])[original, converted])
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
        if (disposing && !_isDisposed)
        {
            _isDisposed = true;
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
        byte[] buffer = NetworkBuffers.Pool.Rent(CopyBytes);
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
            NetworkBuffers.Pool.Return(buffer);
        }
    }

    private static string? Convert(
        ConnectionFactory factory,
        string original,
        string converted,
        List<string> warnings,
        out string? changed
    )
    {
        changed = null;
        try
        {
            using SqliteConnection database = factory.OpenCopy(original);
            bool isFromLibsql = LibsqlIndexes.Convert(database);
            string[] missing =
            [
                .. from need in BuiltInNames.FindOtherNeeds(database)
                where !need.IsMetBy(factory.Extensions)
                select need.Warning,
            ];
            warnings.AddRange(missing);
            SqlRules rules = factory.Rules with { ComparesIndexes = true };
            if (
                LoadedDatabase.Refuse(database, rules, SqlErrors.Standard, builds: true, out bool hasBuilt, warnings) is
                { } reason
            )
            {
                return string.Join("; ", missing.Prepend(reason));
            }

            if (isFromLibsql || OwnPages.Lacks(database))
            {
                database.Execute("PRAGMA journal_mode=DELETE; PRAGMA synchronous=OFF");
                OwnPages.Copy(database, converted);
                changed = converted;
            }
            else if (hasBuilt)
            {
                changed = original;
            }

            return null;
        }
        catch (SqliteException exception) when (!ErrorClass.IsNodeLocal(exception.Code))
        {
            return SqlErrors.Standard.UnreadableDatabase(exception.Message);
        }
    }
}
