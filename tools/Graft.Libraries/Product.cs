namespace Graft.Libraries;

/// <summary>An entity. NHibernate's proxies require virtual members.</summary>
public class Product
{
    public virtual int Id { get; set; }

    public virtual decimal Price { get; set; }
}
