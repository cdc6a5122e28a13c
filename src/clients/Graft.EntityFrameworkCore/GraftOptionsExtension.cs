using System.ComponentModel;
using System.Data.Common;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace Graft.EntityFrameworkCore;

/// <summary>The options set by <c>UseGraft</c>. Not intended for use by applications.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class GraftOptionsExtension : RelationalOptionsExtension
{
    /// <summary>Creates an instance with default options.</summary>
    public GraftOptionsExtension() { }

    private GraftOptionsExtension(GraftOptionsExtension other)
        : base(other) => DataSource = other.DataSource;

    /// <summary>Gets the data source, or null if a connection string or connection is used instead.</summary>
    public DbDataSource? DataSource { get; private init; }

    /// <inheritdoc/>
    public override DbContextOptionsExtensionInfo Info => field ??= new ExtensionInfo(this);

    /// <summary>Returns a copy of these options with a different data source.</summary>
    /// <param name="dataSource">The data source.</param>
    public GraftOptionsExtension WithDataSource(DbDataSource? dataSource) => new(this) { DataSource = dataSource };

    /// <inheritdoc/>
    public override void ApplyServices(IServiceCollection services) => services.AddEntityFrameworkGraft();

    /// <inheritdoc/>
    protected override RelationalOptionsExtension Clone() => new GraftOptionsExtension(this);

    private sealed class ExtensionInfo(GraftOptionsExtension extension) : RelationalExtensionInfo(extension)
    {
        public override bool IsDatabaseProvider => true;

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) =>
            other is ExtensionInfo;

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) => debugInfo["Graft"] = "1";
    }
}
