using System.Data;
using System.Data.Common;
using System.Globalization;

namespace Graft.Data;

/// <summary>Fills a <see cref="DataSet"/> or <see cref="DataTable"/> from a query, and saves its changes.</summary>
public sealed class GraftDataAdapter : DbDataAdapter
{
    /// <summary>Creates an adapter without commands.</summary>
    public GraftDataAdapter() { }

    /// <summary>Creates an adapter for a query.</summary>
    /// <param name="selectCommand">The query.</param>
    public GraftDataAdapter(GraftCommand selectCommand) => SelectCommand = selectCommand;

    /// <summary>Creates an adapter for a query.</summary>
    /// <param name="selectCommandText">The query's SQL text.</param>
    /// <param name="connection">The connection. If it is closed, the adapter opens it for each operation.</param>
    public GraftDataAdapter(string selectCommandText, GraftConnection connection)
        : this(new GraftCommand(selectCommandText, connection)) { }

    /// <summary>Occurs before a changed row is saved.</summary>
    public event EventHandler<RowUpdatingEventArgs>? RowUpdating;

    /// <summary>Occurs after the attempt to save a changed row.</summary>
    public event EventHandler<RowUpdatedEventArgs>? RowUpdated;

    /// <inheritdoc/>
    protected override void OnRowUpdating(RowUpdatingEventArgs value) => RowUpdating?.Invoke(this, value);

    /// <inheritdoc/>
    protected override void OnRowUpdated(RowUpdatedEventArgs value) => RowUpdated?.Invoke(this, value);

    /// <inheritdoc/>
    protected override int Fill(
        DataSet dataSet,
        string srcTable,
        IDataReader dataReader,
        int startRecord,
        int maxRecords
    )
    {
        (dataReader as GraftDataReader)?.CreateFillCheck = result =>
        {
            string source = result == 0 ? srcTable : srcTable + result.ToString(CultureInfo.InvariantCulture);
            DataTableMapping? mapping = MappingAt(TableMappings.IndexOf(source));
            return dataSet.Tables[mapping?.DataSetTable ?? source] is { } table
                ? new FillCheck(dataReader, table, mapping)
                : null;
        };
        return base.Fill(dataSet, srcTable, dataReader, startRecord, maxRecords);
    }

    /// <inheritdoc/>
    protected override int Fill(DataTable[] dataTables, IDataReader dataReader, int startRecord, int maxRecords)
    {
        (dataReader as GraftDataReader)?.CreateFillCheck = result =>
        {
            DataTable table = dataTables[result];
            return new FillCheck(dataReader, table, MappingAt(TableMappings.IndexOfDataSetTable(table.TableName)));
        };
        return base.Fill(dataTables, dataReader, startRecord, maxRecords);
    }

    private DataTableMapping? MappingAt(int index) => index < 0 ? null : TableMappings[index];
}
