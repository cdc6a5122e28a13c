using System.Data;
using System.Data.Common;
using System.Globalization;

namespace Graft.Data;

/// <summary>
/// Generates the commands with which a <see cref="GraftDataAdapter"/> saves changes. The adapter's query must read one
/// table, including its primary key.
/// </summary>
public sealed class GraftCommandBuilder : DbCommandBuilder
{
    /// <summary>Creates a builder without an adapter.</summary>
    public GraftCommandBuilder() => QuotePrefix = QuoteSuffix = "\"";

    /// <summary>Creates a builder that supplies an adapter's missing commands.</summary>
    /// <param name="adapter">The adapter.</param>
    public GraftCommandBuilder(GraftDataAdapter adapter)
        : this() => DataAdapter = adapter;

    /// <inheritdoc/>
    public override string QuoteIdentifier(string unquotedIdentifier)
    {
        ArgumentNullException.ThrowIfNull(unquotedIdentifier);
        return $"\"{unquotedIdentifier.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
    }

    /// <inheritdoc/>
    public override string UnquoteIdentifier(string quotedIdentifier) =>
        quotedIdentifier is ['"', .. var name, '"']
            ? name.Replace("\"\"", "\"", StringComparison.Ordinal)
            : quotedIdentifier;

    /// <inheritdoc/>
    protected override void ApplyParameterInfo(
        DbParameter parameter,
        DataRow row,
        StatementType statementType,
        bool whereClause
    ) =>
        // The base class has set the size to 0, which would truncate every text and blob.
        parameter.Size = -1;

    /// <inheritdoc/>
    protected override string GetParameterName(int parameterOrdinal) =>
        string.Create(CultureInfo.InvariantCulture, $"@p{parameterOrdinal}");

    /// <inheritdoc/>
    protected override string GetParameterName(string parameterName) => $"@{parameterName}";

    /// <inheritdoc/>
    protected override string GetParameterPlaceholder(int parameterOrdinal) => GetParameterName(parameterOrdinal);

    /// <inheritdoc/>
    protected override DataTable? GetSchemaTable(DbCommand sourceCommand)
    {
        // The base class would qualify the table's name with these values.
        DataTable? schema = base.GetSchemaTable(sourceCommand);
        schema?.Columns.Remove(SchemaTableOptionalColumn.BaseServerName);
        schema?.Columns.Remove(SchemaTableOptionalColumn.BaseCatalogName);
        return schema;
    }

    /// <inheritdoc/>
    protected override void SetRowUpdatingHandler(DbDataAdapter adapter)
    {
        // The base class passes the current adapter to detach from it.
        if (adapter == DataAdapter)
        {
            ((GraftDataAdapter)adapter).RowUpdating -= OnRowUpdating;
        }
        else
        {
            ((GraftDataAdapter)adapter).RowUpdating += OnRowUpdating;
        }
    }

    private void OnRowUpdating(object? sender, RowUpdatingEventArgs e) => RowUpdatingHandler(e);
}
