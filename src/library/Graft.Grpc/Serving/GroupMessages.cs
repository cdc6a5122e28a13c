namespace Graft.Grpc;

/// <summary>
/// Validates and builds messages of <c>graft.v1.Group</c>, for both <see cref="GroupService"/> and the SQLite server.
/// </summary>
internal static class GroupMessages
{
    internal static readonly TimeSpan DefaultSessionLifetime = TimeSpan.FromMinutes(10);

    // A gRPC library may transparently resend any request, so a write must have a sequence number or be declared
    // idempotent.
    internal static void Validate(V1.WriteRequest request)
    {
        bool hasNumber = request.Session != 0 && request.Number != 0;
        if (request.Idempotent ? request.Session != 0 || request.Number != 0 : !hasNumber)
        {
            throw new RejectedException(
                RejectReason.Malformed,
                "A write must specify session and number, so that it is applied only once even if it is resent. "
                    + "Call OpenSession first. If the command is safe to apply twice, set idempotent instead, and "
                    + "omit session and number."
            );
        }
    }

    internal static void Validate(V1.ResolveRequest request)
    {
        if (request.Session == 0 || request.Number == 0)
        {
            throw new RejectedException(
                RejectReason.Malformed,
                "To resolve a write, session and number must both be positive."
            );
        }
    }

    internal static V1.GetStatusResponse StatusOf(GraftNode node, GroupStatus status) =>
        new()
        {
            Node = node.Id.ToString(),
            Cluster = node.Cluster.ToString(),
            Leader = status.Leader?.ToString() ?? "",
            Term = status.Term.Value,
            Commit = status.Commit.Value,
            Applied = status.Applied.Value,
            Ready = status.IsReady,
            Explanation = status.Explain(),
        };
}
