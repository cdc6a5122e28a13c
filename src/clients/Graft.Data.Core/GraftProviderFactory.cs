using System.Data.Common;

namespace Graft.Data;

/// <summary>Creates this provider's objects for code that depends only on <see cref="System.Data.Common"/>.</summary>
public sealed class GraftProviderFactory : DbProviderFactory
{
    /// <summary>The singleton instance.</summary>
    public static readonly GraftProviderFactory Instance = new();

    private GraftProviderFactory() { }

    /// <inheritdoc/>
    public override DbConnection CreateConnection() => new GraftConnection();

    /// <inheritdoc/>
    public override DbCommand CreateCommand() => new GraftCommand();

    /// <inheritdoc/>
    public override bool CanCreateBatch => true;

    /// <inheritdoc/>
    public override DbBatch CreateBatch() => new GraftBatch();

    /// <inheritdoc/>
    public override DbBatchCommand CreateBatchCommand() => new GraftBatchCommand();

    /// <inheritdoc/>
    public override DbParameter CreateParameter() => new GraftParameter();

    /// <inheritdoc/>
    public override DbConnectionStringBuilder CreateConnectionStringBuilder() => new GraftConnectionStringBuilder();

    /// <inheritdoc/>
    public override DbDataSource CreateDataSource(string connectionString) => new GraftDataSource(connectionString);

    /// <inheritdoc/>
    public override DbDataAdapter CreateDataAdapter() => new GraftDataAdapter();

    /// <inheritdoc/>
    public override DbCommandBuilder CreateCommandBuilder() => new GraftCommandBuilder();
}
