using System.Buffers;
using Graft.Network;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>A captured state, held by a reader's snapshot and copied page by page on demand.</summary>
internal sealed class SqliteImage(
    Reader reader,
    ConnectionFactory factory,
    Generations files,
    Action<SqliteException> failed
) : IStateImage
{
    private const int CopyBytes = 1024 * 1024;

    private Reader? _reader = reader;

    public void Dispose()
    {
        Reader? open = _reader;
        _reader = null;
        if (open is not null)
        {
            open.End();
            open.Dispose();
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Checks the copy's integrity first: a corrupt snapshot could not be restored, and the log discards the entries
    /// that a snapshot covers.
    /// </remarks>
    public async ValueTask WriteAsync(Stream image, CancellationToken cancellation)
    {
        try
        {
            await WriteAsync(image, ThrowIfCorrupt, cancellation);
        }
        catch (SqliteException exception) when (ResultCode.Primary(exception.Code) == ResultCode.Full)
        {
            throw new DiskException(DiskError.NoSpace, "copy", "the database", "the disk is full");
        }

        static void ThrowIfCorrupt(SqliteConnection copy)
        {
            if (StoredDataCheck.Verdict(copy) is { } corruption)
            {
                throw new SqliteException(
                    ResultCode.Corrupt,
                    $"Cannot take a snapshot because the database is corrupt: {corruption}"
                );
            }
        }
    }

    /// <summary>Charges the following work to a budget. Unlike a snapshot, a client's backup may fail.</summary>
    internal void ChargeTo(SqliteMemory? memory) => _reader?.Worker.Memory = memory;

    /// <summary>Writes a modified copy of the state.</summary>
    /// <param name="image">The destination stream.</param>
    /// <param name="change">Modifies the private copy.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <param name="vacuum">
    /// Whether to omit free pages. They are always omitted if they may contain expired row changes.
    /// </param>
    internal async ValueTask WriteAsync(
        Stream image,
        Action<SqliteConnection> change,
        CancellationToken cancellation,
        bool vacuum = false
    )
    {
        Reader open = _reader ?? throw new ObjectDisposedException(nameof(SqliteImage));
        string copy = files.NewImage();
        string written = copy;
        try
        {
            await open.Worker.RunAsync(() =>
            {
                using SqliteConnection target = factory.OpenCopy(copy);
                try
                {
                    DatabaseCopy.Copy(open.Connection, target, cancellation);
                    vacuum |= ChangeTable.WasEverOn(target);
                    ExtensionSet extensions = factory.Extensions;
                    if (vacuum && (extensions.LacksCollation ?? !IntegrityCheck.HasOwnOrder(target)))
                    {
                        // VACUUM would sort the keys with SQLite's own collation (xferOptimization in insert.c).
                        throw new ReadFailedException(
                            RejectReason.ApplyHalted,
                            $"The copy must be vacuumed, which requires {ExtensionList.FlagsOf(extensions.Missing)}, "
                                + "because its indexes may be sorted with an extension's collation."
                        );
                    }

                    change(target);
                    if (vacuum)
                    {
                        written = files.NewImage();
                        PlaceholderFunctions.Register(target);
                        OwnPages.Copy(target, written);
                    }
                }
                catch (SqliteException exception)
                {
                    failed(exception);
                    throw;
                }
            });

            // Release the reader now. Otherwise a slow consumer would pin the WAL through the reader's snapshot.
            Dispose();
            using IDiskFile file = files.Open(written);
            byte[] buffer = NetworkBuffers.Pool.Rent(CopyBytes);
            try
            {
                int count;
                for (long offset = 0; (count = file.ReadAll(buffer.AsSpan(0, CopyBytes), offset)) > 0; offset += count)
                {
                    await image.WriteAsync(buffer.AsMemory(0, count), cancellation);
                }
            }
            finally
            {
                NetworkBuffers.Pool.Return(buffer);
            }
        }
        finally
        {
            files.Delete(copy);
            files.Delete(written);
        }
    }

    /// <summary>Writes the state as an SQL dump.</summary>
    /// <param name="target">The destination stream.</param>
    /// <param name="tables">The tables to dump; all if empty.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="KeyNotFoundException">
    /// One of <paramref name="tables"/> does not exist. Nothing was written.
    /// </exception>
    internal async ValueTask DumpAsync(
        Stream target,
        IReadOnlyCollection<string> tables,
        CancellationToken cancellation
    )
    {
        Reader open = _reader ?? throw new ObjectDisposedException(nameof(SqliteImage));
        string copy = files.NewImage();
        try
        {
            using SqliteConnection source = factory.OpenCopy(copy);
            await open.Worker.RunAsync(() =>
            {
                DatabaseCopy.Copy(open.Connection, source, cancellation);

                // Remove the internal tables. A user's view, or a full-text index on such a view, could expose their
                // contents.
                source.Execute(WriterSession.WithoutOwnTables);
            });

            // Release the snapshot so that a slow consumer does not pin the WAL. From here on only the copy is read,
            // and the reader just provides the thread.
            open.End();
            var text = new ArrayBufferWriter<byte>(CopyBytes);
            using IEnumerator<bool> statements = new SqlDump(source, tables, text).Write().GetEnumerator();
            for (bool hasMore = true; hasMore; text.ResetWrittenCount())
            {
                await open.Worker.RunAsync(() =>
                {
                    while ((hasMore = statements.MoveNext()) && text.WrittenCount < CopyBytes) { }
                });
                await target.WriteAsync(text.WrittenMemory, cancellation);
            }
        }
        finally
        {
            files.Delete(copy);
        }
    }
}
