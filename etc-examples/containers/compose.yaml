# /srv/shop/compose.yaml on both nodes. Each service needs the line cgroup_parent, and must have no line "restart".
services:
  front:
    image: localhost/app
    cgroup_parent: shop.slice
    ports: ["8081:80"]
  back:
    image: localhost/app
    cgroup_parent: shop.slice
