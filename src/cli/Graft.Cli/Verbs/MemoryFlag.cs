using System.CommandLine;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The <c>--memory</c> flag of <c>graft start</c> and <c>graft run</c>.</summary>
internal static class MemoryFlag
{
    internal static readonly Option<string?> Option = new("--memory")
    {
        Description = "The node's memory budget, such as 2GiB (default: the container's or machine's memory)",
        HelpName = "size",
    };

    /// <summary>Returns the budget in bytes, or null if the setting is absent.</summary>
    /// <exception cref="FailureException">The value is not a size, or is too small.</exception>
    internal static long? Read(Invocation run) =>
        run.Text(Option, SettingCatalog.Memory) is not { } text ? null
        : ByteSizes.Parse(text) is >= MemoryShares.TotalMin and long bytes ? bytes
        : throw Failure.Usage(
            $"{run.SourceOf(Option, SettingCatalog.Memory)}: expected a size of at least "
                + $"{ByteSizes.Format(MemoryShares.TotalMin)}, such as 2GiB, found '{text}'"
        );
}
