using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Receives the rows that precede the last frame of a response.</summary>
internal interface IDriverOutput
{
    /// <summary>Sends rows. Completes when the transport can accept more, which bounds a result's memory.</summary>
    ValueTask SendRowsAsync(SqlRows rows, CancellationToken cancellationToken);
}
