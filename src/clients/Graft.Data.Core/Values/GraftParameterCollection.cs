using System.Collections;
using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace Graft.Data;

/// <summary>The parameters of a <c>GraftCommand</c>. Also accepts <see cref="SqliteParameter"/> objects.</summary>
public sealed class GraftParameterCollection : DbParameterCollection, IReadOnlyList<GraftParameter>
{
    private readonly List<GraftParameter> _parameters = [];

    internal GraftParameterCollection() { }

    /// <inheritdoc/>
    public override int Count => _parameters.Count;

    /// <inheritdoc/>
    public override object SyncRoot => ((ICollection)_parameters).SyncRoot;

    /// <summary>Gets or sets the parameter at an index.</summary>
    /// <param name="index">The zero-based index.</param>
    public new GraftParameter this[int index]
    {
        get => _parameters[index];
        set => _parameters[index] = Check(value);
    }

    /// <summary>Gets or sets the parameter with a given name.</summary>
    /// <param name="parameterName">The name, exactly as specified when the parameter was added.</param>
    /// <exception cref="IndexOutOfRangeException">There is no parameter with this name.</exception>
    public new GraftParameter this[string parameterName]
    {
        get => _parameters[Find(parameterName)];
        set => _parameters[Find(parameterName)] = Check(value);
    }

    /// <inheritdoc/>
    public override int Add(object value)
    {
        _parameters.Add(Check(value));
        return Count - 1;
    }

    /// <summary>Adds a parameter.</summary>
    /// <param name="value">The parameter.</param>
    /// <returns>The added parameter.</returns>
    public GraftParameter Add(GraftParameter value)
    {
        _parameters.Add(Check(value));
        return value;
    }

    /// <summary>Adds a parameter whose value is set later.</summary>
    /// <param name="parameterName">The name in the SQL text.</param>
    /// <param name="type">The type to convert the value to.</param>
    public GraftParameter Add(string? parameterName, SqliteType type) => Add(new GraftParameter(parameterName, type));

    /// <summary>Adds a parameter whose value is set later.</summary>
    /// <param name="parameterName">The name in the SQL text.</param>
    /// <param name="type">The type to convert the value to.</param>
    /// <param name="size">The number of characters or bytes to truncate the value to.</param>
    public GraftParameter Add(string? parameterName, SqliteType type, int size) =>
        Add(new GraftParameter(parameterName, type, size));

    /// <summary>Adds a parameter for a <see cref="DbDataAdapter"/>.</summary>
    /// <param name="parameterName">The name in the SQL text.</param>
    /// <param name="type">The type to convert the value to.</param>
    /// <param name="size">The number of characters or bytes to truncate the value to.</param>
    /// <param name="sourceColumn">The column that supplies the value.</param>
    public GraftParameter Add(string? parameterName, SqliteType type, int size, string? sourceColumn) =>
        Add(new GraftParameter(parameterName, type, size, sourceColumn));

    /// <summary>Adds a parameter with a value.</summary>
    /// <param name="parameterName">The name in the SQL text, such as <c>@id</c>.</param>
    /// <param name="value">The value. Use <see cref="DBNull.Value"/> for NULL.</param>
    public GraftParameter AddWithValue(string? parameterName, object? value) =>
        Add(new GraftParameter(parameterName, value));

    /// <inheritdoc/>
    public override void AddRange(Array values) => AddRange(values.Cast<object>().Select(Check));

    /// <summary>Adds several parameters.</summary>
    /// <param name="values">The parameters.</param>
    public void AddRange(IEnumerable<GraftParameter> values) => _parameters.AddRange(values.Select(Check));

    /// <inheritdoc/>
    public override void Clear() => _parameters.Clear();

    /// <inheritdoc/>
    public override bool Contains(object value) => IndexOf(value) >= 0;

    /// <inheritdoc/>
    public override bool Contains(string value) => IndexOf(value) >= 0;

    /// <inheritdoc/>
    public override void CopyTo(Array array, int index) => Originals().ToArray().CopyTo(array, index);

    /// <inheritdoc/>
    public override IEnumerator GetEnumerator() => Originals().GetEnumerator();

    IEnumerator<GraftParameter> IEnumerable<GraftParameter>.GetEnumerator() => _parameters.GetEnumerator();

    /// <inheritdoc/>
    public override int IndexOf(object value) =>
        _parameters.FindIndex(parameter =>
            ReferenceEquals(parameter, value) || parameter.Original == (DbParameter)value
        );

    /// <inheritdoc/>
    public override int IndexOf(string parameterName) =>
        _parameters.FindIndex(parameter => parameter.ParameterName == parameterName);

    /// <inheritdoc/>
    public override void Insert(int index, object value) => _parameters.Insert(index, Check(value));

    /// <inheritdoc/>
    public override void Remove(object value)
    {
        if (IndexOf(Check(value).Original) is >= 0 and var index)
        {
            RemoveAt(index);
        }
    }

    /// <inheritdoc/>
    public override void RemoveAt(int index) => _parameters.RemoveAt(index);

    /// <inheritdoc/>
    public override void RemoveAt(string parameterName) => _parameters.RemoveAt(Find(parameterName));

    /// <inheritdoc/>
    protected override DbParameter GetParameter(int index) => this[index].Original;

    /// <inheritdoc/>
    protected override DbParameter GetParameter(string parameterName) => this[parameterName].Original;

    /// <inheritdoc/>
    protected override void SetParameter(int index, DbParameter value) => this[index] = Check(value);

    /// <inheritdoc/>
    protected override void SetParameter(string parameterName, DbParameter value) => this[parameterName] = Check(value);

    private static GraftParameter Check(object? value)
    {
        ArgumentNullException.ThrowIfNull(value);
        return value is SqliteParameter microsoft ? new GraftParameter(microsoft) : (GraftParameter)value;
    }

    private IEnumerable<DbParameter> Originals() => _parameters.Select(static parameter => parameter.Original);

    private int Find(string parameterName) =>
        IndexOf(parameterName) is >= 0 and var index
            ? index
#pragma warning disable CA2201, MA0012 // Matches the exception of Microsoft.Data.Sqlite.
            : throw new IndexOutOfRangeException(
                $"A GraftParameter with ParameterName '{parameterName}' is not contained by this "
                    + "GraftParameterCollection."
            );
#pragma warning restore CA2201, MA0012
}
