#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <content>Lowers the depth limit for triggers while a statement runs (docs/internals/sqlite.md, C2).</content>
internal sealed unsafe partial class WriterHooks
{
    // SQLITE_TRACE_STMT
    private const uint TraceStatements = 1;

    private (int Depth, long CallsLeft)? _pendingDepth;
    private (int Depth, SqliteStatement Statement, TriggerGraph Graph, long WordsLeft)? _traced;

    /// <summary>The trigger depth limit that was in effect when the last statement ended.</summary>
    internal int TriggerDepth { get; private set; } = TriggerFrames.DepthMax;

    /// <summary>Lowers the depth limit for triggers until <see cref="EndSteps"/>.</summary>
    /// <param name="depth">The limit, which SQLite reads whenever a trigger starts (OP_Program in vdbe.c).</param>
    /// <param name="afterSteps">The limit takes effect after this many steps at the latest.</param>
    internal void LimitTriggerDepth(int depth, long afterSteps)
    {
        _pendingDepth = (depth, _calls.Left - (afterSteps / StepsPerCall));
        ApplyPendingDepth();
    }

    /// <summary>
    /// Lowers the trigger depth limit once the trigger frames that a statement has entered total more than
    /// <paramref name="afterWords"/> words (<see cref="SqlCost.Words"/>).
    /// </summary>
    /// <remarks>
    /// SQLite traces the start of each trigger and foreign key action, and identifies the running statement (OP_Init in
    /// vdbe.c). So unlike the progress handler, tracing can exclude the inner statements of virtual tables.
    /// </remarks>
    internal void LimitTriggerDepth(int depth, SqliteStatement statement, TriggerGraph graph, long afterWords)
    {
        if (_connection.Library.TraceV2 == null)
        {
            SetTriggerDepth(depth);
            return;
        }

        _traced = (depth, statement, graph, afterWords);
        _connection.Library.TraceV2(_connection.Handle, TraceStatements, &Traced, GCHandle.ToIntPtr(_self));
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Traced(uint kind, nint argument, nint statement, byte* text)
    {
        try
        {
            Of(argument).CountFrame(statement, text);
            return 0;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0);
        }
    }

    private void CountFrame(nint statement, byte* text)
    {
        if (_traced is not { WordsLeft: >= 0 } traced || !traced.Statement.Is(statement))
        {
            return;
        }

        // A trigger is traced as an SQL comment. A foreign key action is traced with the text of the whole statement,
        // which may be long.
        traced.WordsLeft -=
            text[0] == '-' && text[1] == '-'
                ? traced.Graph.WordsOfTraced(MemoryMarshal.CreateReadOnlySpanFromNullTerminated(text))
                : 1;
        _traced = traced;
        if (traced.WordsLeft < 0)
        {
            SetTriggerDepth(traced.Depth);
        }
    }

    private void ApplyPendingDepth()
    {
        if (_pendingDepth is { } pending && _calls.Left <= pending.CallsLeft)
        {
            _pendingDepth = null;
            SetTriggerDepth(pending.Depth);
        }
    }

    private void SetTriggerDepth(int depth)
    {
        TriggerDepth = depth;
        _connection.Library.Limit(_connection.Handle, FixedSettings.TriggerDepthLimit, depth);
    }

    private void RestoreTriggerDepth()
    {
        if (_traced is not null)
        {
            _connection.Library.TraceV2(_connection.Handle, 0, null, 0);
        }

        (_pendingDepth, _traced) = (null, null);
        if (TriggerDepth != TriggerFrames.DepthMax)
        {
            _connection.Library.Limit(_connection.Handle, FixedSettings.TriggerDepthLimit, TriggerFrames.DepthMax);
        }
    }
}
