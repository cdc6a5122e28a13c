using System.Diagnostics.CodeAnalysis;

namespace Graft.Sqlite;

/// <summary>
/// <content>Applies "shallow" commands, which need so little stack that they can run on any thread.</content>
/// </summary>
internal sealed partial class BatchTransaction
{
    // The statement that rolled back the transaction when TryApplyShallow attempted the command that Apply runs next.
    private SkippedStatement? _lost;

    // The corruption error that SQLite reported when TryApplyShallow attempted the command that Apply runs next.
    private SqliteException? _corrupt;

    /// <summary>
    /// Applies a command on the calling thread if it needs little stack (docs/internals/sqlite.md, K5). Otherwise the
    /// next call must be <see cref="Apply"/> with the same command.
    /// </summary>
    /// <inheritdoc cref="Apply"/>
    internal bool TryApplyShallow(ReadOnlyMemory<byte> command, in AppliedAt at, [NotNullWhen(true)] out byte[]? answer)
    {
        answer = null;
        if (
            engineConfig.InForce is null
            || AuthorizeSender(ref command) is not null
            || !_executor.Shallow.IsShallow(command)
        )
        {
            return false;
        }

        engineConfig.EnsureCurrent();
        LastTime = at.Time;
        Open();
        SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body, LastKind);
        var entry = new Entry(SqlCommandKind.Statements, body, at, rights: null);
        try
        {
            (answer, _lost) = Run(entry, hasLittleStack: true);
        }
        catch (SqliteException corrupt) when (IsOfEntry(corrupt))
        {
            _corrupt = corrupt;
        }
        finally
        {
            WriterHooks.Leave();
        }

        if (answer is null)
        {
            return false;
        }

        Keep(entry, answer);
        return true;
    }

    // Rebuilds the transaction if it was rolled back during a shallow attempt at this command.
    private void ResumeFromShallow(Entry entry)
    {
        if (_lost is { } lost)
        {
            _lost = null;
            Skip(entry.Skipped, lost);
            Rebuild();
        }
        else if (_corrupt is { } corrupt)
        {
            _corrupt = null;
            RollBack(entry, corrupt);
            Rebuild();
        }
    }

    private void Keep(Entry entry, byte[] answer)
    {
        if (entry.Kind == SqlCommandKind.Statements)
        {
            expensiveStatements.Record(entry.Body, _executor.StepsTaken);
        }

        entry.Answer = answer;
        _entries.Add(entry);
    }
}
