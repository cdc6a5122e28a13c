using System.Globalization;
using Graft.Consensus;
using Grpc.Core;

namespace Graft.Grpc;

/// <summary>The group that a client calls. A database is selected by name until its ID is known.</summary>
internal sealed class GroupSelection(GraftGrpcClientOptions options)
{
    private const string IdHeader = "x-graft-database-id";

    private ulong _id = GroupNames.IsDefault(options.Database) ? options.Group.Value : 0;

    internal bool IsNamed { get; } = !GroupNames.IsDefault(options.Database);

    /// <summary>Whether the options name a database, which may be the default one.</summary>
    internal bool IsExplicit { get; } = options.Database is not null;

    internal GroupId Id => new(Volatile.Read(ref _id));

    internal bool IsResolved => !IsNamed || Id.Value != 0;

    /// <summary>Adds the selector of the database to a request's metadata.</summary>
    internal Metadata AddTo(Metadata headers) =>
        [
            .. headers,
            IsNamed && IsResolved
                ? new Metadata.Entry(IdHeader, Id.Value.ToString(CultureInfo.InvariantCulture))
                : new Metadata.Entry("x-namespace", options.Database!),
        ];

    /// <summary>Takes the ID from a response. A server without named databases returns none.</summary>
    internal void Resolve(Metadata headers)
    {
        if (!ulong.TryParse(headers.GetValue(IdHeader), CultureInfo.InvariantCulture, out ulong id))
        {
            throw new RejectedException(
                RejectReason.NoSuchGroup,
                $"Database '{options.Database}' was not found, because the server doesn't support named databases. "
                    + "They require graft start."
            );
        }

        Interlocked.CompareExchange(ref _id, id, 0);
    }
}
