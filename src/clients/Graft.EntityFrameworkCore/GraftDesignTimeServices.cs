using Microsoft.EntityFrameworkCore.Design;
using Microsoft.EntityFrameworkCore.Design.Internal;
using Microsoft.EntityFrameworkCore.Scaffolding;
using Microsoft.EntityFrameworkCore.Sqlite.Design.Internal;
using Microsoft.Extensions.DependencyInjection;

[assembly: DesignTimeProviderServices("Graft.EntityFrameworkCore.GraftDesignTimeServices")]

namespace Graft.EntityFrameworkCore;

/// <summary>
/// The design-time services for <c>dotnet ef</c>, which finds this class through the assembly attribute.
/// </summary>
internal sealed class GraftDesignTimeServices : IDesignTimeServices
{
    public void ConfigureDesignTimeServices(IServiceCollection serviceCollection)
    {
        serviceCollection.AddEntityFrameworkGraft();
        new EntityFrameworkRelationalDesignServicesBuilder(serviceCollection)
            .TryAdd<IAnnotationCodeGenerator, SqliteAnnotationCodeGenerator>()
            .TryAdd<ICSharpRuntimeAnnotationCodeGenerator, SqliteCSharpRuntimeAnnotationCodeGenerator>()
            .TryAdd<IDatabaseModelFactory, GraftDatabaseModelFactory>()
            .TryAdd<IProviderConfigurationCodeGenerator, GraftCodeGenerator>()
            .TryAddCoreServices();
    }
}
