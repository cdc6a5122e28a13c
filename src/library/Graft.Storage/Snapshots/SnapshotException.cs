namespace Graft.Storage;

/// <summary>Thrown when a snapshot can't be written, received or read. The store remains usable.</summary>
public sealed class SnapshotException : Exception
{
    internal SnapshotException(
        SnapshotError error,
        string file,
        string reason,
        SnapshotFault? fault = null,
        Exception? inner = null
    )
        : base($"{file}: {reason}", inner)
    {
        Error = error;
        File = file;
        Fault = fault;
    }

    /// <summary>The kind of failure, which determines how the caller can respond.</summary>
    public SnapshotError Error { get; }

    /// <summary>The path of the file, relative to the data directory.</summary>
    public string File { get; }

    /// <summary>The verification failure, if that is the cause.</summary>
    public SnapshotFault? Fault { get; }

    internal static SnapshotException Of(string file, SnapshotFault fault)
    {
        (SnapshotError error, string reason) = fault.Validity switch
        {
            SnapshotValidity.OtherCluster => (SnapshotError.OtherCluster, "the snapshot belongs to another cluster"),
            SnapshotValidity.UnknownFormat => (
                SnapshotError.UnknownFormat,
                "the snapshot's format is not supported by this version of Graft"
            ),
            _ => (SnapshotError.Damaged, "the snapshot is corrupt"),
        };
        return new SnapshotException(error, file, $"{reason}: {fault}.", fault);
    }
}
