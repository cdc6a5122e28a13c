namespace Graft.Storage;

/// <summary>A problem that the store tolerated, but that an operator should know about.</summary>
/// <param name="File">The path of the file, relative to the data directory.</param>
/// <param name="Text">The problem and the action taken.</param>
/// <param name="Fault">The verification failure, if that is the cause.</param>
internal sealed record SnapshotWarning(string File, string Text, SnapshotFault? Fault)
{
    public override string ToString() => $"{File}: {Text}";
}
