using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Graft.Sqlite;
using Microsoft.Data.Sqlite;

namespace Graft.Data;

/// <summary>A parameter of a <c>GraftCommand</c>.</summary>
/// <remarks>Values are converted in the same way as by <see cref="SqliteParameter"/>.</remarks>
public sealed class GraftParameter : DbParameter
{
    private readonly SqliteParameter? _wrapped;
    private SqliteType? _type;
    private int? _size;

    /// <summary>Creates a parameter without a name or value.</summary>
    public GraftParameter() { }

    /// <summary>Creates a parameter with a value.</summary>
    /// <param name="name">The name in the SQL text, such as <c>@id</c>. The prefix is optional.</param>
    /// <param name="value">The value. Use <see cref="DBNull.Value"/> for NULL.</param>
    public GraftParameter(string? name, object? value) => (ParameterName, Value) = (name, value);

    /// <summary>Creates a parameter with a type.</summary>
    /// <param name="name">The name in the SQL text.</param>
    /// <param name="type">The type to convert the value to.</param>
    public GraftParameter(string? name, SqliteType type) => (ParameterName, SqliteType) = (name, type);

    /// <summary>Creates a parameter with a type and a size.</summary>
    /// <param name="name">The name in the SQL text.</param>
    /// <param name="type">The type to convert the value to.</param>
    /// <param name="size">The number of characters or bytes to truncate the value to.</param>
    public GraftParameter(string? name, SqliteType type, int size)
        : this(name, type) => Size = size;

    /// <summary>Creates a parameter for a <see cref="DbDataAdapter"/>.</summary>
    /// <param name="name">The name in the SQL text.</param>
    /// <param name="type">The type to convert the value to.</param>
    /// <param name="size">The number of characters or bytes to truncate the value to.</param>
    /// <param name="sourceColumn">The column that supplies the value.</param>
    public GraftParameter(string? name, SqliteType type, int size, string? sourceColumn)
        : this(name, type, size) => SourceColumn = sourceColumn;

    // Applications change a parameter after adding it to a command, so a copy wouldn't do.
    internal GraftParameter(SqliteParameter wrapped) => _wrapped = wrapped;

    /// <summary>The object that the application added to the command.</summary>
    internal DbParameter Original => (DbParameter?)_wrapped ?? this;

    /// <summary>Has no effect. Use <see cref="SqliteType"/> to control how the value is stored.</summary>
    public override DbType DbType { get; set; } = DbType.String;

    /// <summary>
    /// Gets or sets the type in which the value is stored. By default, the type is inferred from the value.
    /// </summary>
    public SqliteType SqliteType
    {
        get => _wrapped?.SqliteType ?? _type ?? ParameterValue.TypeOf(Value);
        set
        {
            _type = value;
            _wrapped?.SqliteType = value;
        }
    }

    /// <summary>Gets or sets the direction, which is always <see cref="ParameterDirection.Input"/>.</summary>
    /// <exception cref="ArgumentException">The value is another direction.</exception>
    public override ParameterDirection Direction
    {
        get => ParameterDirection.Input;
        set
        {
            if (value != ParameterDirection.Input)
            {
                throw new ArgumentException($"The ParameterDirection '{value}' is not supported.", nameof(value));
            }
        }
    }

    /// <summary>Has no effect.</summary>
    public override bool IsNullable { get; set; }

    /// <summary>Gets or sets the name in the SQL text, such as <c>@id</c>. The prefix is optional.</summary>
    [AllowNull]
    public override string ParameterName
    {
        get => _wrapped?.ParameterName ?? field;
        set
        {
            field = value ?? "";
            _wrapped?.ParameterName = value;
        }
    } = "";

    /// <summary>Gets or sets the number of characters or bytes to truncate the value to, or −1 for no limit.</summary>
    public override int Size
    {
        get =>
            _wrapped?.Size
            ?? _size
            ?? (
                Value is string text ? text.Length
                : Value is byte[] bytes ? bytes.Length
                : 0
            );
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, -1);
            _size = value;
            _wrapped?.Size = value;
        }
    }

    /// <inheritdoc/>
    [AllowNull]
    public override string SourceColumn
    {
        get;
        set => field = value ?? "";
    } = "";

    /// <inheritdoc/>
    public override bool SourceColumnNullMapping { get; set; }

    /// <inheritdoc/>
    public override DataRowVersion SourceVersion { get; set; } = DataRowVersion.Default;

    /// <summary>
    /// Gets or sets the value. Must be set before execution; use <see cref="DBNull.Value"/> for NULL.
    /// </summary>
    public override object? Value
    {
        get => _wrapped is null ? field : _wrapped.Value;
        set
        {
            field = value;
            _wrapped?.Value = value;
        }
    }

    /// <inheritdoc/>
    public override void ResetDbType() => ResetSqliteType();

    /// <summary>Resets the type so that it is inferred from the value again.</summary>
    public void ResetSqliteType()
    {
        (DbType, _type) = (DbType.String, null);
        _wrapped?.ResetSqliteType();
    }

    /// <exception cref="InvalidOperationException">
    /// The value is not set or has no corresponding SQLite type.
    /// </exception>
    internal SqlValue ToSqlValue() =>
        Value switch
        {
            null => throw new InvalidOperationException("Value must be set."),
            var value when _wrapped is null => ParameterValue.Convert(value, _type, _size),

            // SqliteParameter reports an unset size as 0 for these values, and can't infer the type of a vector.
            IFormattable or Memory<byte> or ReadOnlyMemory<byte> => ParameterValue.Convert(
                Value,
                SqliteType,
                Size == 0 ? null : Size
            ),
            var value => ParameterValue.Convert(value, null, Size),
        };
}
