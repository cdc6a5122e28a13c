using System.Runtime.CompilerServices;

namespace Graft.Swarm;

/// <summary>Assertions for the SQLite model. The simulation reports the exceptions thrown here.</summary>
internal static class ModelCheck
{
    internal static void True(bool isSo, [CallerArgumentExpression(nameof(isSo))] string what = "")
    {
        if (!isSo)
        {
            throw new InvalidOperationException($"invariant violated: {what}");
        }
    }
}
