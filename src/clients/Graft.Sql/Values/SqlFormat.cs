using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>
/// Constants shared by the formats of commands, queries and results (docs/internals/sql-format.md).
/// </summary>
internal static class SqlFormat
{
    internal const byte Version = 1;

    internal const byte AllOrNothing = 1;

    internal const byte BindStrictly = 2;

    /// <summary>Each item includes an expected row count.</summary>
    internal const byte ExpectsRowCounts = 4;

    /// <summary>The command is rolled back even if it succeeds.</summary>
    internal const byte DryRun = 8;

    /// <summary>The smallest allowed result size limit, which leaves space for an error message.</summary>
    internal const int AnswerBytesMin = 256;

    /// <summary>The maximum size of a command's result. Every node caches results for retries.</summary>
    internal const int CommandAnswerBytesMax = 1 << 20;

    internal const int StepsPerUnit = 1000;

    internal static void CheckAtLeast(
        long value,
        long min,
        [CallerArgumentExpression(nameof(value))] string name = ""
    ) => ArgumentOutOfRangeException.ThrowIfLessThan(value, min, name);
}
