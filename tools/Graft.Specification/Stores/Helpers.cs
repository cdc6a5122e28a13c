using Microsoft.CodeAnalysis;
using Microsoft.EntityFrameworkCore.Sqlite.Diagnostics.Internal;

namespace Graft.Specification;

internal sealed class Helpers : RelationalTestHelpers
{
    internal static readonly Helpers Instance = new();

    public override LoggingDefinitions LoggingDefinitions { get; } = new SqliteLoggingDefinitions();

    public override IServiceCollection AddProviderServices(IServiceCollection services) => services.AddProvider();

    public override DbContextOptionsBuilder UseProviderOptions(DbContextOptionsBuilder optionsBuilder) =>
        optionsBuilder.UseProvider(Provider.IsMicrosofts ? "Data Source=:memory:" : "Host=127.0.0.1:1");
}

internal sealed class PrecompiledHelpers : PrecompiledQueryTestHelpers
{
    internal static readonly PrecompiledHelpers Instance = new();

    protected override IEnumerable<MetadataReference> BuildProviderMetadataReferences() =>
        [
            MetadataReference.CreateFromFile(Provider.Assembly.Location),
            MetadataReference.CreateFromFile(typeof(SqliteLoggingDefinitions).Assembly.Location),
            MetadataReference.CreateFromFile(typeof(Helpers).Assembly.Location),
        ];
}
