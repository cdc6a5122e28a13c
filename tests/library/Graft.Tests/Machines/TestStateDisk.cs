using System.Collections.Immutable;

namespace Graft.Tests.Machines;

/// <summary>
/// The disk of a <see cref="TestDiskMachine"/>: its committed content, and the part that would survive a power loss.
/// </summary>
internal sealed class TestStateDisk
{
    internal sealed record Content(
        ImmutableList<string> Lines,
        ImmutableSortedDictionary<string, byte[]> Rows,
        ulong Index
    )
    {
        internal static Content Empty { get; } =
            new([], ImmutableSortedDictionary.Create<string, byte[]>(StringComparer.Ordinal), 0);

        /// <summary>The node's rows except the log position, which can differ between equal states.</summary>
        internal string Sessions =>
            string.Join(
                '\n',
                Rows.Where(row => row.Key != "01").Select(row => $"{row.Key} {Convert.ToHexString(row.Value)}")
            );
    }

    internal Content Committed { get; set; } = Content.Empty;

    internal Content Durable { get; set; } = Content.Empty;

    internal int Commits { get; set; }

    internal int Restores { get; set; }

    /// <summary>The number of commits between automatic checkpoints, or zero for none.</summary>
    internal int CheckpointEvery { get; set; }

    /// <summary>Whether requested checkpoints have no effect, as when a reader blocks them.</summary>
    internal bool IsCheckpointBlocked { get; set; }

    internal void LosePower() => Committed = Durable;
}
