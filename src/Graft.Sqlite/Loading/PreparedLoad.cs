using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// Assembles, checks and fsyncs a fully uploaded database in the background, so that the log entry that installs the
/// database does not block the writer for that work.
/// </summary>
/// <remarks>
/// This is a local optimization. The outcome depends only on the uploaded bytes, and so matches the outcome that
/// applying the entry would compute. If the preparation fails or never ran, all the work is done when the entry is
/// applied.
/// </remarks>
internal sealed class PreparedLoad : IDisposable
{
    private static readonly TimeSpan InterruptInterval = TimeSpan.FromMilliseconds(10);

    private readonly ManualResetEventSlim _done = new();
    private readonly Interruption _interruption = new();
    private readonly string _hash;
    private readonly Reader _reader;
    private readonly Generations _files;
    private readonly string _path;
    private bool _isReady;
    private bool _isTaken;
    private string? _rejectionReason;

    /// <summary>Starts the preparation.</summary>
    /// <param name="hash">The hash that identifies the upload.</param>
    /// <param name="reader">A reader that sees the chunks. This object takes ownership of the reader.</param>
    /// <param name="factory">Opens the new database. This object takes ownership of the factory.</param>
    /// <param name="files">The directory in which to assemble the database.</param>
    internal PreparedLoad(string hash, Reader reader, ConnectionFactory factory, Generations files)
    {
        (_hash, _reader, _files, _path) = (hash, reader, files, files.NewImage());
        _ = reader.Worker.RunAsync(() => Run(factory));
    }

    /// <summary>Whether the preparation has finished, successfully or not. Thread-safe.</summary>
    internal bool IsDone => _done.IsSet;

    /// <summary>Cancels the preparation and deletes its file, unless the file was taken.</summary>
    public void Dispose()
    {
        do
        {
            // Without an interrupt, checking a large database would block the writer for minutes.
            _interruption.Request();
        } while (!_done.Wait(InterruptInterval));

        _reader.Dispose();
        _done.Dispose();
        if (!_isTaken)
        {
            _files.Delete(_path);
        }
    }

    /// <summary>Waits for the preparation to finish.</summary>
    /// <param name="hash">The upload that is about to be installed.</param>
    /// <param name="reason">The reason for rejecting the database; null if it is accepted.</param>
    /// <returns>The path of the prepared file; null if this is a different upload or the preparation failed.</returns>
    internal string? Finish(string hash, out string? reason)
    {
        reason = null;
        if (hash != _hash)
        {
            return null;
        }

        _done.Wait();
        reason = _rejectionReason;
        _isTaken = _isReady;
        return _isReady ? _path : null;
    }

    private void Run(ConnectionFactory factory)
    {
        try
        {
            using (IDiskFile file = _files.CreateImage(_path))
            {
                _rejectionReason = UploadAssembler.Assemble(
                    _reader.Connection,
                    SqlErrors.For(factory.Rules),
                    Convert.FromHexString(_hash),
                    (bytes, offset) =>
                    {
                        ThrowIfCanceled();
                        file.Write(bytes, offset);
                    }
                );
            }

            _reader.End();
            _rejectionReason ??= LoadedDatabase.Prepare(factory, _files, _path, _interruption);
            ThrowIfCanceled();
            _files.FlushImage(_path);
            _isReady = true;
        }
        catch (Exception failed) when (failed is DiskException or SqliteException or OperationCanceledException)
        {
            // The work is repeated when the log entry is applied, and a local failure is then handled in the usual way.
        }
        finally
        {
            _reader.End();
            factory.Dispose();
            _done.Set();
        }
    }

    private void ThrowIfCanceled()
    {
        if (_interruption.IsRequested)
        {
            throw new OperationCanceledException();
        }
    }
}
