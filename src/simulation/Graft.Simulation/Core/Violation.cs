using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>Assertions that the simulator makes about a whole cluster, as opposed to a core's own invariants.</summary>
internal static class Violation
{
    /// <exception cref="InvariantViolationException"><paramref name="holds"/> is false.</exception>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static void Unless<TLeft, TRight>(
        [DoesNotReturnIf(false)] bool holds,
        string rule,
        TLeft left,
        TRight right
    )
    {
        if (!holds)
        {
            Fail($"invariant violated: {rule} ({left}; {right})");
        }
    }

    [DoesNotReturn]
    [MethodImpl(MethodImplOptions.NoInlining)]
    internal static void Fail(string text) => throw new InvariantViolationException(text);
}
