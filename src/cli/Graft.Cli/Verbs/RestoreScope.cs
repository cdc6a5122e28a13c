namespace Graft.Cli;

/// <summary>What a restore is about to upload and to replace.</summary>
/// <param name="Bytes">The size of the restored data.</param>
/// <param name="Report">What the restore does with the metadata.</param>
/// <param name="Confirmation">The error if the user doesn't confirm; null if no confirmation is needed.</param>
internal sealed record RestoreScope(long Bytes, RestoreReport Report, Failure? Confirmation)
{
    /// <summary>The log index of the data that a safety copy would contain; null if there is none to save.</summary>
    internal ulong? SavedIndex { get; init; }

    /// <summary>Whether the safety copy contains all of an application's data, instead of one database.</summary>
    internal bool SavesTree { get; init; }

    /// <summary>The size of the current data under <c>graft run</c>; otherwise null.</summary>
    internal long? ApplicationBytes { get; init; }
}
