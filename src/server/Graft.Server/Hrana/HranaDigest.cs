using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Computes the <see cref="RequestDigest"/> of Hrana requests that begin a stream.</summary>
/// <remarks>The same statements have the same digest in every version and encoding, and in the HTTP API.</remarks>
internal static class HranaDigest
{
    internal static ulong Of(params IReadOnlyList<HranaRequest> requests)
    {
        RequestDigest digest = default;
        Dictionary<int, ulong> stored = [];
        foreach (HranaRequest request in requests)
        {
            switch (request.Kind)
            {
                case HranaKind.StoreSql when request.Text.Id is { } id:
                    stored[id] = HashOf(request.Text);
                    break;
                case HranaKind.Sequence:
                    digest.AddItem(HashOf(request.Text));
                    break;
                case HranaKind.Execute when request.Statement is { } statement:
                    Add(statement, HashOf(statement.Text));
                    break;
                default:
                    ulong? shared = request.Kind == HranaKind.ExecuteMany ? HashOf(request.Text) : null;
                    foreach (HranaStep step in request.Steps)
                    {
                        Add(step.Statement, shared ?? HashOf(step.Statement.Text));
                    }

                    break;
            }
        }

        return digest.Value;

        ulong HashOf(HranaText text) =>
            text.Sql is { } sql ? RequestDigest.HashOf(sql.Span) : stored.GetValueOrDefault(text.Id ?? 0);

        void Add(HranaStatement statement, ulong textHash)
        {
            digest.AddItem(textHash);
            foreach (SqlValue value in statement.Positional)
            {
                digest.AddValue([], value);
            }

            foreach ((string name, SqlValue value) in statement.Named)
            {
                digest.AddValue(Encoding.UTF8.GetBytes(name is [':' or '@' or '$', .. var bare] ? bare : name), value);
            }
        }
    }
}
