using Graft.Pages;

namespace Graft.Sqlite;

/// <content>
/// Receives an upload for a database that is too damaged to store it. The upload is <em>detached</em>: its chunks go to
/// a private database that has a copy of Graft's settings, and nothing changes until the upload's last command.
/// </content>
internal sealed partial class OverlayExecutor
{
    private const long DetachedMemoryBytes = 16L << 20;

    // The private database, which is lost with this executor. Null if no upload is detached.
    private PageOverlay? _detached;
    private bool _detachedLacksSettings;
    private ExecutionId _lastSettingsChange;

    private void Detach()
    {
        var file = new PageOverlay(new EmptyFile(FixedSettings.PageSize), _scratch.Create, DetachedMemoryBytes);
        bool hasSettings;
        try
        {
            hasSettings = CopySettings(file);
            file.Seal();
        }
        catch
        {
            file.Dispose();
            throw;
        }

        EndDetached();
        (_detached, _detachedLacksSettings) = (file, !hasSettings);
    }

    // Returns false if the settings are lost.
    private bool CopySettings(PageOverlay file)
    {
        using ReaderPages pages = _checkedPages = new ReaderPages(_factory);
        pages.Factory.Stop = Files.Stop;
        pages.Show(_pages.Overlay, version: 1);
        _writerPages = new WriterPages(_factory, file, _scratch);
        using SqliteConnection target = _writerPages.Open();
        target.Execute(WriterSession.OwnTables);
        try
        {
            // SQLite then uses the readable part of the schema (SQLITE_NoSchemaError in sqlite3InitOne, prepare.c).
            using SqliteConnection source = pages.Factory.OpenToInspect(PageVfs.Path);
            source.Execute("PRAGMA writable_schema=ON");
            LoadedDatabase.CopyRows(source, target, "_graft_setting(name, value)");
        }
        catch (SqliteException) when (!FindFileFailure().SawFailure && pages.Failure is null)
        {
            if (!target.IsAutocommit)
            {
                target.Execute("ROLLBACK");
            }

            // An older copy could restore revoked credentials.
            if (Host.KnownSettings() is { } known && !_lastSettingsChange.IsAfter(known.AsOf))
            {
                known.Write(target);
            }
            else
            {
                SettingRows.WriteLost(target, Host.Engine);
                return false;
            }
        }

        return true;
    }

    private Execution RunDetached(ExecutionId id, ReadOnlyMemory<byte> command, SqlCommandKind kind, in AppliedAt at)
    {
        CloseConnection();
        ExecutorConnection connection = _connection = Open(_detached!);
        byte[] result = connection.Apply(command, at);
        connection.Session.ThrowIfFileFailed();
        if (connection.Batch.Replacement.HasIncoming)
        {
            bool hasReset = _detachedLacksSettings && kind == SqlCommandKind.LoadEnd;
            return Replace(kind, hasReset ? SettingRows.EncodeLostResult() : result, at, isInPlace: false);
        }

        connection.Batch.Commit(static _ => { });
        connection.Session.ThrowIfFileFailed();
        CloseConnection();
        _detached!.Seal();
        return _deltas.WriteNothing(id, result) with { OmitsCommand = kind == SqlCommandKind.LoadPiece };
    }

    private void EndDetached()
    {
        _detached?.Dispose();
        _detached = null;
    }
}
