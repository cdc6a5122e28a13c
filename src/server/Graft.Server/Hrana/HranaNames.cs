namespace Graft.Server;

/// <summary>Maps Hrana request kinds to their JSON names and protobuf field numbers.</summary>
internal static class HranaNames
{
    private static readonly (HranaKind Kind, string Name, int OverHttp, int OverSocket)[] All =
    [
        (HranaKind.CloseStream, "close", 1, 0),
        (HranaKind.OpenStream, "open_stream", 0, 2),
        (HranaKind.CloseStream, "close_stream", 0, 3),
        (HranaKind.Execute, "execute", 2, 4),
        (HranaKind.Batch, "batch", 3, 5),
        (HranaKind.OpenCursor, "open_cursor", 0, 6),
        (HranaKind.CloseCursor, "close_cursor", 0, 7),
        (HranaKind.FetchCursor, "fetch_cursor", 0, 8),
        (HranaKind.Sequence, "sequence", 4, 9),
        (HranaKind.Describe, "describe", 5, 10),
        (HranaKind.StoreSql, "store_sql", 6, 11),
        (HranaKind.CloseSql, "close_sql", 7, 12),
        (HranaKind.GetAutocommit, "get_autocommit", 8, 13),
    ];

    // These have no protobuf encoding.
    private static readonly (HranaKind Kind, string Name)[] OfDrivers =
    [
        (HranaKind.OpenSession, "open_session"),
        (HranaKind.Outcome, "outcome"),
        (HranaKind.ExecuteMany, "execute_many"),
        (HranaKind.Split, "split"),
    ];

    /// <summary>Like <see cref="KindOf(string)"/>, for the requests that a driver may send.</summary>
    /// <remarks>A stored text would keep the stream on one node, and a batch would continue after an error.</remarks>
    internal static HranaKind DriverKindOf(string? name) =>
        KindOf(name) switch
        {
            HranaKind.None => Array.Find(OfDrivers, entry => entry.Name == name).Kind,
            HranaKind.StoreSql or HranaKind.CloseSql or HranaKind.Batch => HranaKind.None,
            var kind => kind,
        };

    /// <summary>Returns the kind with this name, or <see cref="HranaKind.None"/>.</summary>
    internal static HranaKind KindOf(string? name) => Array.Find(All, entry => entry.Name == name).Kind;

    /// <summary>Returns the kind with this field number, or <see cref="HranaKind.None"/>.</summary>
    internal static HranaKind KindOf(int number, bool isSocket) =>
        Array.Find(All, entry => (isSocket ? entry.OverSocket : entry.OverHttp) == number && number > 0).Kind;

    internal static string NameOf(HranaKind kind, bool isSocket) =>
        Find(kind, isSocket).Name ?? Array.Find(OfDrivers, entry => entry.Kind == kind).Name;

    internal static int NumberOf(HranaKind kind, bool isSocket) =>
        isSocket ? Find(kind, isSocket).OverSocket : Find(kind, isSocket).OverHttp;

    private static (HranaKind Kind, string Name, int OverHttp, int OverSocket) Find(HranaKind kind, bool isSocket) =>
        Array.Find(All, entry => entry.Kind == kind && (isSocket ? entry.OverSocket : entry.OverHttp) > 0);
}
